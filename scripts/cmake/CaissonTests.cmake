# SPDX-License-Identifier: BSD-3-Clause
# Registers tests with CTest so that they run side by side: each in a network of its own (tests/launcher), and alone only
# if tests/alone.txt says so. A test has the label of its area, `alone`, and `setup` if CAISSON_TEST_SETUP applies to it.
include(GoogleTest)
include(ProcessorCount)

set(areas_with_setup engine client recipes rocksdb)
# These open no port, or need the adapters of this machine.
set(areas_without_network base config core feed peers pmem shm simulator transport vm wire)

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS alone.txt)
file(STRINGS alone.txt lines_alone REGEX "^[a-z]")

# With more than two cores, every cluster would pin its pollers to the same ones. So each test gets cores of its own.
ProcessorCount(cores)
set(own_cores "")
if(cores GREATER_EQUAL 8)
  set(own_cores PROCESSORS 4 PROCESSOR_AFFINITY ON)
elseif(cores GREATER 2)
  set(own_cores PROCESSORS 2 PROCESSOR_AFFINITY ON)
endif()

# caisson_add_tests(<area>): each test of the program test_<area>.
function(caisson_add_tests area)
  add_dependencies(test_${area} own_network)
  set(beside "")
  if(NOT area IN_LIST areas_without_network)
    set_property(TARGET test_${area} PROPERTY TEST_LAUNCHER ${PROJECT_BINARY_DIR}/tests/own_network)
    set(beside ${own_cores})
  endif()
  # One entry in each property, because gtest_discover_tests takes a list for several properties.
  set(common TEST_PREFIX ${area}/ DISCOVERY_TIMEOUT 1800 PROPERTIES LABELS ${area}
    ENVIRONMENT CAISSON_PROGRAM=${PROJECT_BINARY_DIR}/bin/caisson
    ENVIRONMENT_MODIFICATION CAISSON_SOURCE_DIR=set:${PROJECT_SOURCE_DIR})
  if(area IN_LIST areas_with_setup)
    list(APPEND common LABELS setup)
  endif()

  set(alone ${lines_alone})
  list(FILTER alone INCLUDE REGEX "^${area}/[^ ]*\\.")
  list(TRANSFORM alone REPLACE "^${area}/([^ ]*).*" "\\1")
  list(JOIN alone : alone)
  gtest_discover_tests(test_${area} TEST_FILTER *-${alone} ${common} ${beside})
  if(alone)
    gtest_discover_tests(test_${area} TEST_FILTER ${alone} ${common} LABELS alone RUN_SERIAL ON)
  endif()
endfunction()

# caisson_add_script_test(<area> <script>)
function(caisson_add_script_test area script)
  cmake_path(GET script STEM name)
  set(test ${area}/${name})
  add_test(NAME ${test} COMMAND own_network bash ${script})
  set(environment CAISSON_PROGRAM=${PROJECT_BINARY_DIR}/bin/caisson CAISSON_SOURCE_DIR=${PROJECT_SOURCE_DIR}
    CAISSON_BUILD_DIR=${PROJECT_BINARY_DIR})
  # Scripts take longest, so they begin first.
  set_tests_properties(${test} PROPERTIES SKIP_RETURN_CODE 77 LABELS ${area} ENVIRONMENT "${environment}" COST 100)
  if(lines_alone MATCHES "(^|;)${test} ")
    set_tests_properties(${test} PROPERTIES LABELS "${area};alone" RUN_SERIAL ON COST 0)
  elseif(own_cores)
    set_tests_properties(${test} PROPERTIES ${own_cores})
  endif()
endfunction()
