# SPDX-License-Identifier: BSD-3-Clause
# The libraries that caisson is built on. scripts/dependencies names their packages.
find_package(Threads REQUIRED)
find_package(OpenSSL REQUIRED)
# From version 22 on, protobuf needs Abseil, and only its own package for CMake says so. Debian has no such package.
if(NOT TARGET protobuf::libprotobuf)
  find_package(Protobuf CONFIG QUIET)
endif()
if(NOT TARGET protobuf::protoc)
  find_package(Protobuf REQUIRED)
endif()
find_package(tl-expected REQUIRED)

# The tree uses only the headers of these libraries. Users of the installed library do not need them, and may have other
# versions of them (CaissonPrivateSymbols.cmake).
find_package(nlohmann_json REQUIRED)
find_path(CAISSON_ASIO_INCLUDE_DIR asio.hpp REQUIRED)
find_path(CAISSON_TOML_INCLUDE_DIR toml++/toml.h REQUIRED)
find_path(CAISSON_FMT_INCLUDE_DIR fmt/core.h REQUIRED)
# clang cannot check the patterns within fmt 10, which Debian 13 has, while it compiles them. GCC can.
file(STRINGS ${CAISSON_FMT_INCLUDE_DIR}/fmt/core.h fmt_10 REGEX "^#define FMT_VERSION 10")
if(fmt_10)
  set(CAISSON_CLANG_DEFINITIONS FMT_CONSTEVAL=)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  add_compile_definitions(${CAISSON_CLANG_DEFINITIONS})
endif()
add_library(caisson_asio INTERFACE)
# Without the last definition, asio chooses its allocator by the headers that were included before it. One file then
# allocates with aligned_alloc what another one frees with operator delete, and a program with an operator new of its
# own aborts.
target_compile_definitions(caisson_asio INTERFACE
  ASIO_STANDALONE ASIO_NO_DEPRECATED ASIO_HAS_STD_ALIGNED_ALLOC=1)
target_include_directories(caisson_asio SYSTEM INTERFACE ${CAISSON_ASIO_INCLUDE_DIR})
if(CAISSON_CLIENT_ONLY)
  return()
endif()

# Only the engine needs these. It uses only the headers of spdlog, too.
find_package(PkgConfig REQUIRED)
pkg_check_modules(libisal REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(hwloc REQUIRED IMPORTED_TARGET hwloc)
# The modules of pkg-config that the whole library links.
set(CAISSON_ENGINE_MODULES libisal hwloc)
macro(caisson_find_part option module)
  if(${option})
    pkg_check_modules(${module} IMPORTED_TARGET ${module})
    if(NOT ${module}_FOUND)
      message(FATAL_ERROR "pkg-config does not find ${module}: install its development package, or leave it out with "
        "-D${option}=OFF (docs/start/systems.md)")
    endif()
    list(APPEND CAISSON_ENGINE_MODULES ${module})
  endif()
endmacro()
caisson_find_part(CAISSON_WITH_PMDK libpmem2)
caisson_find_part(CAISSON_WITH_RDMA libibverbs)
caisson_find_part(CAISSON_WITH_RDMA librdmacm)
if(CAISSON_WITH_RDMA)
  include(CheckCXXSymbolExists)
  block()
    set(CMAKE_REQUIRED_INCLUDES ${libibverbs_INCLUDE_DIRS})
    check_cxx_symbol_exists(ibv_wr_flush infiniband/verbs.h CAISSON_HAVE_RDMA_FLUSH)
  endblock()
endif()
pkg_check_modules(libdpdk QUIET IMPORTED_TARGET libdpdk>=22.11)
find_path(CAISSON_SPDLOG_INCLUDE_DIR spdlog/spdlog.h REQUIRED)
add_library(caisson_spdlog INTERFACE)
target_compile_definitions(caisson_spdlog INTERFACE FMT_HEADER_ONLY)
target_include_directories(caisson_spdlog SYSTEM INTERFACE ${CAISSON_SPDLOG_INCLUDE_DIR})
# Otherwise spdlog 1.14 and later keep a map for each thread, which is gone when a handler of exit() logs.
target_compile_definitions(caisson_spdlog INTERFACE SPDLOG_NO_TLS)
if(NOT EXISTS ${CAISSON_SPDLOG_INCLUDE_DIR}/spdlog/fmt/bundled)
  target_compile_definitions(caisson_spdlog INTERFACE SPDLOG_FMT_EXTERNAL=1)
endif()
