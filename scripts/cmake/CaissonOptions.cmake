# SPDX-License-Identifier: BSD-3-Clause
# Language, options and compiler flags of the whole tree.

option(CAISSON_CLIENT_ONLY "Build only the light client, which needs no rdma-core, PMDK, hwloc or ISA-L" OFF)
option(CAISSON_WITH_PMDK "Link PMDK, for real persistent memory" ON)
option(CAISSON_WITH_RDMA "Link rdma-core, for the fabric verbs" ON)
option(CAISSON_WERROR "Make warnings errors, as the presets do" OFF)
# Inside another project (FetchContent, add_subdirectory) only the libraries are built.
if(PROJECT_IS_TOP_LEVEL AND NOT CAISSON_CLIENT_ONLY)
  set(with_programs ON)
else()
  set(with_programs OFF)
endif()
set(with_tests ${with_programs})
if(NOT CAISSON_WITH_PMDK OR NOT CAISSON_WITH_RDMA)
  set(with_tests OFF)
endif()
option(CAISSON_BUILD_TOOLS "Build the programs caisson and caisson-bench" ${with_programs})
option(CAISSON_INSTALL "Install the library, its headers and the program" ${PROJECT_IS_TOP_LEVEL})
option(CAISSON_BUILD_TESTS "Build the tests" ${with_tests})
option(CAISSON_BUILD_BENCH "Build the Google Benchmark programs" ${with_tests})
option(CAISSON_BUILD_PEERS "Build the load generators of bench/peers, which need libraries of other logs" OFF)
option(CAISSON_FUZZ "Build the fuzzers on libFuzzer (clang only)" OFF)
set(CAISSON_SANITIZE "" CACHE STRING "Sanitizers: address,undefined or thread")
foreach(option CAISSON_BUILD_TOOLS CAISSON_BUILD_TESTS CAISSON_BUILD_BENCH CAISSON_BUILD_PEERS)
  if(CAISSON_CLIENT_ONLY AND ${option})
    message(FATAL_ERROR "${option} needs the engine, which CAISSON_CLIENT_ONLY leaves out: turn one of them off, "
      "or configure the light client in a new build directory")
  endif()
endforeach()
if((CAISSON_BUILD_TESTS OR CAISSON_BUILD_BENCH) AND NOT (CAISSON_WITH_PMDK AND CAISSON_WITH_RDMA))
  message(FATAL_ERROR "The tests and the microbenchmarks need PMDK and rdma-core, and this build leaves one out: add "
    "-DCAISSON_BUILD_TESTS=OFF -DCAISSON_BUILD_BENCH=OFF")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
# The tree has no modules. A scan for them would read each file twice, and rule out unity builds.
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)

if(PROJECT_IS_TOP_LEVEL AND NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release CACHE STRING "Build type" FORCE)
endif()
# No -DNDEBUG anywhere: assertions that cost O(1) stay on.
# -g1: enough for a backtrace with lines, at half the cost of -g.
set(CMAKE_CXX_FLAGS_RELEASE "-O3 -g1")
set(CMAKE_CXX_FLAGS_MINSIZEREL "-Os")
if(CMAKE_CXX_FLAGS_RELWITHDEBINFO MATCHES NDEBUG)
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -g")
endif()
set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g")

# Most of a file's compile time goes into the headers that it shares with its neighbours, so up to eight files of a
# target are compiled as one. Names in unnamed namespaces have to differ within a target for that.
# -DCMAKE_UNITY_BUILD=OFF compiles each file for itself.
if(NOT DEFINED CMAKE_UNITY_BUILD)
  set(CMAKE_UNITY_BUILD ON)
endif()
option(CAISSON_LARGE_UNITS "Compile more than eight files as one where headers are large; OFF suits editing" ON)

find_program(CAISSON_CCACHE ccache)
if(CAISSON_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CAISSON_CCACHE})
endif()
# The tree links some sixty programs, which takes GNU ld a minute.
find_program(CAISSON_MOLD mold)
if(CAISSON_MOLD AND PROJECT_IS_TOP_LEVEL)
  # The mold of Debian 13 cannot read the linker scripts of GCC 16.
  include(CheckLinkerFlag)
  check_linker_flag(C -fuse-ld=mold CAISSON_MOLD_LINKS)
  if(CAISSON_MOLD_LINKS)
    set(CMAKE_LINKER_TYPE MOLD)
  endif()
endif()
# Symbols are bound at the start. A failover runs code for the first time, and would otherwise wait for the dynamic linker.
add_link_options(LINKER:-z,now)
# Assertions name their files from the root of the tree, so that copies of the tree share the cached objects.
add_compile_options(-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)

# The symbols of an object that waits for link-time optimisation cannot be renamed (CaissonPrivateSymbols.cmake). A
# project around this one may ask for it in many ways.
set(CMAKE_INTERPROCEDURAL_OPTIMIZATION OFF)
if(NOT PROJECT_IS_TOP_LEVEL OR CMAKE_CXX_FLAGS MATCHES "-flto")
  add_compile_options(-fno-lto)
endif()

# Everything that is compiled from this tree uses this target; nothing that is installed does.
add_library(caisson_flags INTERFACE)
target_compile_options(caisson_flags INTERFACE -Wall -Wextra -Wconversion -Wshadow)
if(CAISSON_WERROR)
  target_compile_options(caisson_flags INTERFACE -Werror)
endif()
foreach(part PMDK RDMA)
  if(NOT CAISSON_WITH_${part})
    target_compile_definitions(caisson_flags INTERFACE CAISSON_WITHOUT_${part})
  endif()
endforeach()
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  # Options are written with the fields that differ from their defaults.
  target_compile_options(caisson_flags INTERFACE -Wno-missing-designated-field-initializers)
endif()
if(CMAKE_UNITY_BUILD AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # GCC takes every file of a unity build for a header, and would warn about its unnamed namespaces.
  target_compile_options(caisson_flags INTERFACE -Wno-subobject-linkage)
endif()
target_include_directories(caisson_flags INTERFACE
  ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/include)

# The checksum needs SSE4.2. Code that needs more asks the processor first, and has a target attribute.
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  target_compile_options(caisson_flags INTERFACE -msse4.2)
elseif(NOT CMAKE_SYSTEM_PROCESSOR MATCHES "^(aarch64|arm64)$")
  message(FATAL_ERROR "caisson builds for x86-64, and its light client for aarch64, too; this is ${CMAKE_SYSTEM_PROCESSOR}")
elseif(NOT CAISSON_CLIENT_ONLY)
  message(FATAL_ERROR "caisson's engine needs x86-64 (docs/start/systems.md). For the light client, configure a new build "
    "directory with -DCAISSON_CLIENT_ONLY=ON")
endif()

if(CAISSON_SANITIZE)
  add_compile_options(-fsanitize=${CAISSON_SANITIZE} -fno-sanitize-recover=all
                      -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${CAISSON_SANITIZE})
  if(CAISSON_SANITIZE MATCHES "thread" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    add_compile_options(-Wno-tsan)  # it does not support standalone fences; tests/shm covers them
  endif()
endif()

if(CAISSON_FUZZ)
  if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    message(FATAL_ERROR "CAISSON_FUZZ needs clang: configure with --preset fuzz")
  endif()
  # Coverage in every object, the fuzzer's main() only in the fuzzers.
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()
