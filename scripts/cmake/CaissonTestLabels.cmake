# SPDX-License-Identifier: BSD-3-Clause
# CTest reads this file, because the tests of a program are known only once it is built (CaissonTests.cmake).
cmake_policy(VERSION 4.4)

# caisson_match_tests(<variable> <area> <label> <tests> <filter>…): those of the tests that match one of these filters of
# tests/<label>.txt. A filter that matches none becomes a failing test.
function(caisson_match_tests variable area label tests)
  set(matches "")
  foreach(filter IN LISTS ARGN)
    string(REPLACE . "\\." pattern "${filter}")
    string(REPLACE * ".*" pattern "${pattern}")
    set(found "${tests}")
    list(FILTER found INCLUDE REGEX "^${area}/${pattern}$")
    if(found)
      list(APPEND matches "${found}")
    else()
      add_test(${area}/${label}.txt:${filter} sh -c "echo 'tests/${label}.txt: ${area}/${filter} matches no test' && false")
      set_tests_properties(${area}/${label}.txt:${filter} PROPERTIES LABELS ${area})
    endif()
  endforeach()
  set(${variable} "${matches}" PARENT_SCOPE)
endfunction()

# caisson_label_tests(<area> <label> FILTERS <filter>… EXCEPT <filter>… PROPERTIES <name> <value>…): gives the label and
# the properties to the tests of test_<area> that match one of FILTERS, and none of EXCEPT.
function(caisson_label_tests area label)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "" "FILTERS;EXCEPT;PROPERTIES")
  if(NOT DEFINED test_${area}_TESTS)
    # A test that fails stands in for the program.
    if("*" IN_LIST arg_FILTERS)
      set_tests_properties(test_${area}_NOT_BUILT PROPERTIES LABELS "${area};${label}")
    endif()
    return()
  endif()
  caisson_match_tests(tests ${area} ${label} "${test_${area}_TESTS}" ${arg_FILTERS})
  caisson_match_tests(exceptions ${area} ${label} "${tests}" ${arg_EXCEPT})
  list(REMOVE_ITEM tests ${exceptions})
  if(tests)
    set_tests_properties(${tests} PROPERTIES LABELS ${label} ${arg_PROPERTIES})
  endif()
endfunction()
