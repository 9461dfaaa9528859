# SPDX-License-Identifier: BSD-3-Clause
# Registers tests with CTest so that they run side by side: each in a network of its own (tests/launcher), and alone only
# if tests/alone.txt says so. A test has the label of its area, `alone`, `slow` if tests/slow.txt names it, and `setup` if
# CAISSON_TEST_SETUP applies to it. A suite of tests/shared.txt is one test, so that its tests can share a cluster.
include(GoogleTest)
include(ProcessorCount)

set(areas_with_setup engine client recipes rocksdb)
# These open no port, or need the adapters of this machine.
set(areas_without_network base config core feed peers pmem shm simulator transport vm wire)

# caisson_read_test_list(<label>): reads tests/<label>.txt into <label>_scripts, which holds area/name, and into
# <label>_filters_<area>. The filter * stands for the whole area, with its scripts. A line that begins with ! takes
# tests out again, and goes into <label>_exceptions_<area>.
function(caisson_read_test_list label)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${label}.txt)
  file(STRINGS ${label}.txt lines REGEX "^!?[a-z]")
  set(lists ${label}_scripts)
  foreach(line IN LISTS lines)
    if(NOT line MATCHES "^!?([a-z_]+)/([A-Za-z0-9_./*]+) +[^ ]")
      message(FATAL_ERROR "tests/${label}.txt: '${line}' needs area/filter or area/script, and a reason")
    endif()
    set(area ${CMAKE_MATCH_1})
    set(name ${CMAKE_MATCH_2})
    file(GLOB files ${area}/*_test.cpp)
    if(name STREQUAL "*")
      file(GLOB files ${area}/*_test.*)
    endif()
    if(line MATCHES "^!")
      if(NOT ${label}_filters_${area} OR "*" IN_LIST ${label}_filters_${area})
        message(FATAL_ERROR "tests/${label}.txt: !${area}/${name} has to follow a filter for a part of its area")
      endif()
      list(APPEND ${label}_exceptions_${area} ${name})
      list(APPEND lists ${label}_exceptions_${area})
    elseif(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${area}/${name}.sh)
      list(APPEND ${label}_scripts ${area}/${name})
    elseif(files AND name MATCHES "[.*]")
      list(APPEND ${label}_filters_${area} ${name})
      list(APPEND lists ${label}_filters_${area})
    else()
      message(FATAL_ERROR "tests/${label}.txt: ${area}/${name} matches no test")
    endif()
  endforeach()
  return(PROPAGATE ${lists})
endfunction()
caisson_read_test_list(alone)
caisson_read_test_list(slow)
caisson_read_test_list(shared)

# caisson_is_listed(<variable> <label> <area> [<script>]): whether tests/<label>.txt names the whole area, or the script.
function(caisson_is_listed variable label area)
  set(${variable} OFF PARENT_SCOPE)
  if("*" IN_LIST ${label}_filters_${area} OR "${area}/${ARGN}" IN_LIST ${label}_scripts)
    set(${variable} ON PARENT_SCOPE)
  endif()
endfunction()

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
  set(properties LABELS ${area}
    ENVIRONMENT CAISSON_PROGRAM=${PROJECT_BINARY_DIR}/bin/caisson
    ENVIRONMENT_MODIFICATION CAISSON_SOURCE_DIR=set:${PROJECT_SOURCE_DIR})
  if(area IN_LIST areas_with_setup)
    list(APPEND properties LABELS setup)
  endif()
  set(unshared "")
  if(shared_filters_${area})
    list(JOIN shared_filters_${area} : filters)
    set(unshared TEST_FILTER -${filters})
  endif()
  gtest_discover_tests(test_${area} TEST_PREFIX ${area}/ DISCOVERY_TIMEOUT 1800 ${unshared}
    PROPERTIES ${properties} ${beside})
  foreach(filter IN LISTS shared_filters_${area})
    add_test(NAME ${area}/${filter} COMMAND test_${area} --gtest_filter=${filter})
    set_tests_properties(${area}/${filter} PROPERTIES ${properties} ${beside} FAIL_REGULAR_EXPRESSION "Running 0 tests")
  endforeach()

  # Slow tests begin before the quick ones, so that no core is idle at the end.
  set(labels ${CMAKE_CURRENT_BINARY_DIR}/test_${area}_labels.cmake)
  file(CONFIGURE OUTPUT ${labels} @ONLY CONTENT "include([[${CMAKE_CURRENT_FUNCTION_LIST_DIR}/CaissonTestLabels.cmake]])
caisson_label_tests(${area} slow FILTERS ${slow_filters_${area}} EXCEPT ${slow_exceptions_${area}}
  PROPERTIES COST 10)
caisson_label_tests(${area} alone FILTERS ${alone_filters_${area}} EXCEPT ${alone_exceptions_${area}}
  PROPERTIES RUN_SERIAL ON COST 0 PROCESSORS 1 PROCESSOR_AFFINITY OFF)
")
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${labels})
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
  caisson_is_listed(slow slow ${area} ${name})
  caisson_is_listed(alone alone ${area} ${name})
  if(slow)
    set_property(TEST ${test} APPEND PROPERTY LABELS slow)
  endif()
  if(alone)
    set_property(TEST ${test} APPEND PROPERTY LABELS alone)
    set_tests_properties(${test} PROPERTIES RUN_SERIAL ON COST 0)
  elseif(own_cores)
    set_tests_properties(${test} PROPERTIES ${own_cores})
  endif()
endfunction()
