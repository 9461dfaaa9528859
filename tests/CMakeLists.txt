# SPDX-License-Identifier: BSD-3-Clause
# An area with a *_test.cpp becomes the executable test_<area>, of all its sources; tests/<area>/*_test.sh
# is one test each.
find_package(GTest REQUIRED)
find_package(rapidcheck REQUIRED)
include(GoogleTest)

file(GLOB_RECURSE support_sources CONFIGURE_DEPENDS support/*.cpp)
caisson_add_library(caisson_test_support SOURCES ${support_sources}
  PUBLIC caisson_core caisson_sim GTest::gmock GTest::gtest rapidcheck)

add_subdirectory(checker)
add_subdirectory(simulator)
add_subdirectory(fault_points)

# The libraries that an area's tests link. Areas not named here link everything.
set(layers_base caisson_base)
set(layers_pmem caisson_shadow_region)
set(layers_transport caisson_transport caisson_sim caisson_verbs OpenSSL::Crypto)
set(layers_dpdk caisson_message_fabric caisson_mock_dpdk)
set(layers_shm caisson_transport)
set(layers_log caisson_log)
set(layers_replication caisson_test_support)
set(layers_control caisson_test_support)
set(layers_core caisson_test_support)
set(layers_simulator caisson_test_support caisson_simulator caisson_rules caisson_archive)
set(layers_wire caisson_engine caisson_messages caisson_engine_messages)
set(layers_config caisson_engine)
set(layers_feed caisson_mirror_model)
set(layers_health caisson_engine)
set(layers_links caisson_engine caisson_engine_messages)
set(layers_engine caisson_engine)
set(layers_client caisson_engine)
set(layers_recipes caisson_recipes)
set(layers_embedding caisson_recipes caisson_c)
set(layers_rocksdb caisson_rocksdb)
set(layers_monitoring caisson_test_support caisson_tools caisson_benchmarks)
set(layers_peers caisson_peers_report)
set(layers_allocations caisson_benchmarks)  # which holds bench/allocations.cpp

# These areas run whole clusters. No other test runs beside them, because their pollers need the cores.
set(areas_alone engine client recipes rocksdb embedding monitoring cli process allocations)

set(areas_with_loops simulator shm allocations)

set(test_environment
  "CAISSON_PROGRAM=${PROJECT_BINARY_DIR}/bin/caisson"
  "CAISSON_SOURCE_DIR=${PROJECT_SOURCE_DIR}"
  "CAISSON_BUILD_DIR=${PROJECT_BINARY_DIR}")

file(GLOB areas CONFIGURE_DEPENDS LIST_DIRECTORIES true RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *)
foreach(area IN LISTS areas)
  file(GLOB tests CONFIGURE_DEPENDS ${area}/*_test.cpp)
  file(GLOB sources CONFIGURE_DEPENDS ${area}/*.cpp)
  if(area MATCHES "^(rocksdb|dpdk)$" AND NOT TARGET caisson_${area})
    set(tests "")  # the script of this area reports the skip
  endif()
  if(tests)
    add_executable(test_${area} ${sources})
    if(area STREQUAL "engine")
      target_sources(test_${area} PRIVATE links/client_connection.cpp)
    endif()
    if(DEFINED layers_${area})
      target_link_libraries(test_${area} PRIVATE ${layers_${area}})
    else()
      target_link_libraries(test_${area} PRIVATE
        caisson_test_support caisson_tools caisson_benchmarks caisson_points)
      if(TARGET caisson_cli)
        add_dependencies(test_${area}
          caisson_cli caisson_sim_program caisson_check_program caisson_faulty)
      endif()
    endif()
    target_link_libraries(test_${area} PRIVATE
      caisson_flags GTest::gtest_main GTest::gmock rapidcheck)
    # The sanitizer builds leave out the tests of these areas that run the program.
    if(area MATCHES "^(rocksdb|monitoring)$" AND TARGET caisson_cli AND CMAKE_BUILD_TYPE STREQUAL "Release")
      add_dependencies(test_${area} caisson_cli)
    endif()
    if(TARGET caisson_dpdk AND area MATCHES "^(dpdk|transport|engine|cli|process|allocations|vm)$")
      add_dependencies(test_${area} caisson_dpdk)
    endif()
    if(area MATCHES "^(transport|engine)$" AND TARGET caisson_mock_verbs)
      add_dependencies(test_${area} caisson_mock_verbs)
    elseif(area STREQUAL "allocations" AND TARGET append_counts)
      add_dependencies(test_${area} append_counts)
    endif()
    # Optimising a test takes longer than running it, unless the test itself has long loops.
    if(area IN_LIST areas_with_loops)
      target_compile_options(test_${area} PRIVATE $<$<CONFIG:Release>:-O1>)
    elseif(NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
      target_compile_options(test_${area} PRIVATE -O0)
    endif()
    set(alone FALSE)
    if(area IN_LIST areas_alone)
      set(alone TRUE)
    endif()
    gtest_discover_tests(test_${area} TEST_PREFIX "${area}/" DISCOVERY_TIMEOUT 60
      PROPERTIES TIMEOUT ${CAISSON_TEST_TIMEOUT_S} LABELS ${area} RUN_SERIAL ${alone}
                 # One entry in each, because gtest_discover_tests takes a list for several properties.
                 ENVIRONMENT "CAISSON_PROGRAM=${PROJECT_BINARY_DIR}/bin/caisson"
                 ENVIRONMENT_MODIFICATION "CAISSON_SOURCE_DIR=set:${PROJECT_SOURCE_DIR}")
  endif()
  file(GLOB scripts CONFIGURE_DEPENDS ${area}/*_test.sh)
  foreach(script IN LISTS scripts)
    cmake_path(GET script STEM name)
    add_test(NAME ${area}/${name} COMMAND bash ${script})
    set_tests_properties(${area}/${name} PROPERTIES TIMEOUT ${CAISSON_TEST_TIMEOUT_S}
      SKIP_RETURN_CODE 77 LABELS ${area} ENVIRONMENT "${test_environment}")
    if(area STREQUAL "released")  # the stored clusters have fixed ports
      set_tests_properties(${area}/${name} PROPERTIES RESOURCE_LOCK released_ports)
    endif()
  endforeach()
endforeach()

# The program that tests/embedding/exit_test.cpp runs. It links the libraries that are installed.
add_executable(embedding_host embedding/host/host_program.cpp)
target_include_directories(embedding_host SYSTEM PRIVATE ${CAISSON_ASIO_INCLUDE_DIR})
target_compile_options(embedding_host PRIVATE -O0)
target_link_libraries(embedding_host PRIVATE caisson caisson_c caisson_flags OpenSSL::SSL)
add_dependencies(test_embedding embedding_host caisson_client_c)

add_subdirectory(fuzz)
