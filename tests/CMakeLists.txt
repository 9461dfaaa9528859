# SPDX-License-Identifier: BSD-3-Clause
# An area with a *_test.cpp becomes the executable test_<area>, of all its sources; tests/<area>/*_test.sh
# is one test each.
find_package(GTest REQUIRED)
find_package(rapidcheck REQUIRED)
include(CaissonTests)

if(TARGET caisson_dpdk)
  add_library(caisson_mock_dpdk SHARED EXCLUDE_FROM_ALL dpdk/mock/application.cpp)
  target_link_libraries(caisson_mock_dpdk PRIVATE caisson_flags PkgConfig::libdpdk)
  set_target_properties(caisson_mock_dpdk PROPERTIES CXX_VISIBILITY_PRESET default CXX_EXTENSIONS ON)
endif()

# clang compiles the tests in half of g++'s time. They still link the objects that are installed, which g++ compiles.
find_program(CAISSON_TESTS_CLANG clang++-22 DOC "Compiles tests/ in a release build; OFF: the build's own compiler")
if(CAISSON_TESTS_CLANG AND CMAKE_BUILD_TYPE STREQUAL "Release" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-libgcc-file-name OUTPUT_VARIABLE libgcc COMMAND_ERROR_IS_FATAL ANY)
  cmake_path(GET libgcc PARENT_PATH gcc_directory)
  set(ccache OFF)
  if(CAISSON_CCACHE)
    set(ccache ${CAISSON_CCACHE})
  endif()
  set(CMAKE_CXX_COMPILER_LAUNCHER ${PROJECT_SOURCE_DIR}/scripts/cmake/with-clang ${ccache} ${CAISSON_TESTS_CLANG} ${gcc_directory})
  add_compile_definitions(${CAISSON_CLANG_DEFINITIONS})
  set(with_clang ON)
endif()
if(with_clang OR CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  target_compile_options(rapidcheck INTERFACE --warning-suppression-mappings=${CMAKE_CURRENT_SOURCE_DIR}/excused-warnings.txt)
endif()

file(GLOB_RECURSE support_sources CONFIGURE_DEPENDS support/*.cpp)
caisson_add_library(caisson_test_support SOURCES ${support_sources}
  PUBLIC caisson_core caisson_sim GTest::gmock GTest::gtest rapidcheck)
target_compile_options(caisson_test_support PRIVATE -O0)

add_executable(own_network launcher/own_network.cpp)
target_link_libraries(own_network PRIVATE caisson_flags)

add_subdirectory(checker)
add_subdirectory(simulator)
add_subdirectory(fault_points)

# The libraries that an area's tests link. Areas not named here link everything.
set(layers_base caisson_base)
set(layers_modelled caisson_base nlohmann_json::nlohmann_json)
set(layers_qualify caisson_mock_verbs caisson_benchmarks)
set(layers_pmem caisson_shadow_region)
set(layers_transport caisson_transport caisson_sim caisson_verbs OpenSSL::Crypto)
set(layers_dpdk caisson_message_fabric caisson_mock_dpdk)
set(layers_shm caisson_transport)
set(layers_log caisson_log)
set(layers_replication caisson_test_support)
set(layers_control caisson_test_support)
set(layers_core caisson_test_support)
set(layers_simulator caisson_test_support caisson_simulator caisson_rules)
set(layers_wire caisson_engine caisson_messages caisson_engine_messages)
set(layers_catalogue caisson_engine)
set(layers_config caisson_engine)
set(layers_feed caisson_mirror_model)
set(layers_health caisson_engine)
set(layers_links caisson_engine caisson_engine_messages)
set(layers_engine caisson_engine caisson_spdlog)
set(layers_disks caisson_recipes)
set(layers_changes caisson_engine)
set(layers_client caisson_engine)
set(layers_recipes caisson_recipes)
set(layers_embedding caisson_recipes caisson_c)
set(layers_rocksdb caisson_rocksdb)
set(layers_monitoring caisson_test_support caisson_tools)
set(layers_bench caisson_test_support caisson_benchmarks)
set(layers_peers caisson_peers_report)
set(layers_allocations caisson_benchmarks)  # which holds bench/harness/allocations.cpp

# These areas use the clusters of tests/engine/engine_cluster.hpp.
set(areas_with_engines engine changes client disks recipes embedding monitoring cli allocations)
caisson_add_library(caisson_test_cluster SOURCES engine/engine_cluster.cpp PUBLIC GTest::gtest PRIVATE caisson_engine)
target_compile_options(caisson_test_cluster PRIVATE -O0)

set(areas_with_loops simulator shm allocations)

# All that the quick suite needs. It leaves out the benchmarks, the examples, and the areas that are slow as a whole.
add_custom_target(quick_tests)
add_dependencies(quick_tests own_network caisson_program fuzzers)

file(GLOB areas CONFIGURE_DEPENDS LIST_DIRECTORIES true RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *)
foreach(area IN LISTS areas)
  file(GLOB tests CONFIGURE_DEPENDS ${area}/*_test.cpp)
  file(GLOB sources CONFIGURE_DEPENDS ${area}/*.cpp)
  list(FILTER sources EXCLUDE REGEX "/engine_cluster\\.cpp$")
  if(area MATCHES "^(rocksdb|dpdk)$" AND NOT TARGET caisson_${area})
    set(tests "")  # the script of this area reports the skip
  elseif(area MATCHES "^(modelled|qualify)$" AND NOT TARGET caisson_mock_verbs)
    set(tests "")  # only a release build has the mock adapter
  endif()
  if(tests)
    add_executable(test_${area} ${sources})
    caisson_large_units(64 test_${area})
    # No fuzzer links a test, and its counters would take a fifth of the time to compile it.
    target_compile_options(test_${area} PRIVATE $<$<BOOL:${CAISSON_FUZZ}>:-fno-sanitize=fuzzer-no-link>)
    if(area IN_LIST areas_with_engines)
      target_link_libraries(test_${area} PRIVATE caisson_test_cluster)
    endif()
    if(area STREQUAL "engine")
      target_sources(test_${area} PRIVATE links/client_connection.cpp)
    endif()
    if(DEFINED layers_${area})
      target_link_libraries(test_${area} PRIVATE ${layers_${area}})
    else()
      target_link_libraries(test_${area} PRIVATE
        caisson_test_support caisson_tools caisson_points)
      if(TARGET caisson_cli)
        add_dependencies(test_${area}
          caisson_program caisson_sim_program caisson_check_program caisson_faulty)
      endif()
    endif()
    target_link_libraries(test_${area} PRIVATE
      caisson_flags GTest::gtest_main GTest::gmock rapidcheck)
    # The sanitizer builds leave out the tests of these areas that run the program.
    if(area MATCHES "^(rocksdb|monitoring)$" AND TARGET caisson_cli AND CMAKE_BUILD_TYPE STREQUAL "Release")
      add_dependencies(test_${area} caisson_program)
    elseif(area STREQUAL "bench")
      add_dependencies(test_${area} caisson_cli caisson_check_program)
    endif()
    if(TARGET caisson_dpdk AND area MATCHES "^(dpdk|transport|engine|changes|cli|bench|process|allocations|vm)$")
      add_dependencies(test_${area} caisson_dpdk)
    endif()
    if(area MATCHES "^(transport|engine|changes)$" AND TARGET caisson_mock_verbs)
      add_dependencies(test_${area} caisson_mock_verbs)
    elseif(area STREQUAL "allocations" AND TARGET append_counts)
      add_dependencies(test_${area} append_counts)
    endif()
    if(area STREQUAL "modelled")
      add_dependencies(test_${area} timed_link)
    endif()
    # Optimising a test takes longer than running it, unless the test itself has long loops.
    if(area IN_LIST areas_with_loops)
      target_compile_options(test_${area} PRIVATE $<$<CONFIG:Release>:-O1>)
    elseif(NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
      target_compile_options(test_${area} PRIVATE -O0)
      list(APPEND unoptimised test_${area})
    endif()
    caisson_add_tests(${area})
    caisson_is_listed(is_slow slow ${area})
    if(NOT is_slow)
      add_dependencies(quick_tests test_${area})
    endif()
  endif()
  file(GLOB scripts CONFIGURE_DEPENDS ${area}/*_test.sh)
  foreach(script IN LISTS scripts)
    caisson_add_script_test(${area} ${script})
  endforeach()
endforeach()

# g++ gains little by precompiled headers, and would lose the compiler cache.
if(with_clang AND NOT CMAKE_DISABLE_PRECOMPILE_HEADERS)
  target_precompile_headers(test_base PRIVATE <algorithm> <chrono> <condition_variable> <deque> <filesystem> <fstream>
    <functional> <future> <map> <random> <regex> <set> <span> <thread> <unordered_map> <variant>
    <gmock/gmock.h> <nlohmann/json.hpp> <tl/expected.hpp>)
  list(REMOVE_ITEM unoptimised test_base)
  foreach(program IN LISTS unoptimised)
    target_precompile_headers(${program} REUSE_FROM test_base)
  endforeach()
endif()

# The program that tests/embedding/exit_test.cpp runs. It links the libraries that are installed.
add_executable(embedding_host embedding/host/host_program.cpp)
target_include_directories(embedding_host SYSTEM PRIVATE ${CAISSON_ASIO_INCLUDE_DIR})
target_compile_options(embedding_host PRIVATE -O0)
target_link_libraries(embedding_host PRIVATE caisson caisson_c caisson_flags OpenSSL::SSL)
add_dependencies(test_embedding embedding_host caisson_client_c)

add_library(held_flush MODULE cli/preload/held_flush.cpp)
set_target_properties(held_flush PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
add_dependencies(test_cli held_flush)

add_subdirectory(fuzz)
