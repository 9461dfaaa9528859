# SPDX-License-Identifier: BSD-3-Clause
# CTest reads this file, because the tests of a program are known only once it is built (CaissonTests.cmake).
cmake_policy(VERSION 4.4)

# caisson_label_tests(<area> <label> FILTERS <filter>… PROPERTIES <name> <value>…): gives the label and the properties
# to the tests of test_<area> that match a filter of tests/<label>.txt. A filter that matches none becomes a failing test.
function(caisson_label_tests area label)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "" "FILTERS;PROPERTIES")
  if(NOT DEFINED test_${area}_TESTS)
    # A test that fails stands in for the program.
    if("*" IN_LIST arg_FILTERS)
      set_tests_properties(test_${area}_NOT_BUILT PROPERTIES LABELS "${area};${label}")
    endif()
    return()
  endif()
  foreach(filter IN LISTS arg_FILTERS)
    string(REPLACE . "\\." pattern "${filter}")
    string(REPLACE * ".*" pattern "${pattern}")
    set(tests "${test_${area}_TESTS}")
    list(FILTER tests INCLUDE REGEX "^${area}/${pattern}$")
    if(tests)
      set_tests_properties(${tests} PROPERTIES LABELS ${label} ${arg_PROPERTIES})
    else()
      add_test(${area}/${label}.txt:${filter} sh -c "echo 'tests/${label}.txt: ${area}/${filter} matches no test' && false")
      set_tests_properties(${area}/${label}.txt:${filter} PROPERTIES LABELS ${area})
    endif()
  endforeach()
endfunction()
