# SPDX-License-Identifier: BSD-3-Clause
# cmake -DARCHIVE=… -DNM=… -DOBJCOPY=… -P CaissonPrivateSymbols.cmake
# Renames the code of other libraries that was compiled into the archive. A linker keeps only one definition of an inline
# function or a template. The program's own may be of another version, or compiled with other options.
cmake_minimum_required(VERSION 4.4)

# As they appear in mangled names, also as arguments of templates.
set(private "[0-9]asio|^asio_|8nlohmann|4toml|6spdlog|3fmt|6google8protobuf")

execute_process(COMMAND ${NM} --defined-only --portability ${ARCHIVE} OUTPUT_FILE ${ARCHIVE}.symbols
  COMMAND_ERROR_IS_FATAL ANY)
file(STRINGS ${ARCHIVE}.symbols symbols REGEX "${private}")
# Weak and unique symbols, and the local ones that name their groups of sections. The others are caisson's own.
list(FILTER symbols INCLUDE REGEX "^[^ ]+ [WVunr] ")
list(TRANSFORM symbols REPLACE "^([^ ]+) .*" "\\1 \\1.caisson")
list(REMOVE_DUPLICATES symbols)
# See core/api/static_objects.cpp.
list(APPEND symbols "__cxa_atexit caisson_keep_static")
list(JOIN symbols "\n" lines)
file(WRITE ${ARCHIVE}.symbols "${lines}\n")
execute_process(COMMAND ${OBJCOPY} --redefine-syms=${ARCHIVE}.symbols ${ARCHIVE} COMMAND_ERROR_IS_FATAL ANY)
file(REMOVE ${ARCHIVE}.symbols)
