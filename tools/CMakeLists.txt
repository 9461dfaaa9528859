# SPDX-License-Identifier: BSD-3-Clause
# The program caisson, and the code that it shares with caisson-bench.
file(GLOB shared CONFIGURE_DEPENDS shared/*.cpp)
file(GLOB_RECURSE commands CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.cpp)
list(FILTER commands EXCLUDE REGEX "^(shared/|main\\.cpp$|processor\\.cpp$)")
if(NOT CAISSON_WITH_RDMA)
  list(FILTER commands EXCLUDE REGEX "/doctor_(adapters|verbs)\\.cpp$")
endif()
caisson_add_library(caisson_shared SOURCES ${shared}
  PUBLIC caisson_recipes CLI11::CLI11 nlohmann_json::nlohmann_json PRIVATE OpenSSL::Crypto)
# Only the program serves HTTP, so users of the library do not need this one.
pkg_check_modules(libmicrohttpd REQUIRED IMPORTED_TARGET libmicrohttpd>=0.9.71)
caisson_add_library(caisson_tools SOURCES ${commands} PUBLIC caisson_shared caisson_rocksdb_rules
  PRIVATE PkgConfig::libmicrohttpd)
caisson_cold(caisson_shared caisson_tools)

# processor.cpp reports a processor that cannot run the rest of a program, so it must run there itself.
add_library(caisson_processor OBJECT processor.cpp)
target_link_libraries(caisson_processor PRIVATE caisson_flags tl::expected)
set_source_files_properties(processor.cpp PROPERTIES COMPILE_OPTIONS -mno-sse3)

add_executable(caisson_program main.cpp)
set_target_properties(caisson_program PROPERTIES OUTPUT_NAME caisson
  RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
target_link_libraries(caisson_program PRIVATE caisson_tools caisson_processor caisson_runtime)
