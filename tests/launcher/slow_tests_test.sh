#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# scripts/test leaves out the tests of slow.txt, says so, and runs one that is named. A line that matches no test is an
# error. The tree is a small one, whose programs are stand-ins.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p scripts/cmake tests/{near,far}
cp "$CAISSON_SOURCE_DIR"/scripts/{test,run-tests,usage.bash} scripts
cp "$CAISSON_SOURCE_DIR"/scripts/cmake/CaissonTest{s,Labels}.cmake scripts/cmake
touch tests/{near,far}/a_test.cpp tests/near/{short,long}_test.sh
echo 'near/Suite.Timed  measures' >tests/alone.txt
echo 'near/Group.*  shares a cluster' >tests/shared.txt
printf '%s  has a reason\n' 'near/Suite.*' '!near/Suite.Short' '!near/Suite.Tim*' near/long_test 'far/*' >tests/slow.txt
cat >CMakePresets.json <<'END'
{"version": 3, "configurePresets": [{"name": "release", "generator": "Ninja", "binaryDir": "build"}],
 "testPresets": [{"name": "release", "configurePreset": "release"}]}
END
echo 'cmake_minimum_required(VERSION 4.4)
project(small NONE)
enable_testing()
add_subdirectory(tests)' >CMakeLists.txt
cat >tests/CMakeLists.txt <<'END'
include(../scripts/cmake/CaissonTests.cmake)
add_executable(own_network IMPORTED)
set_target_properties(own_network PROPERTIES IMPORTED_LOCATION /usr/bin/env)
function(gtest_discover_tests program)
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${CMAKE_CURRENT_BINARY_DIR}/${program}.cmake)
endfunction()
foreach(area near far)
  add_executable(test_${area} IMPORTED)
  set_target_properties(test_${area} PROPERTIES IMPORTED_LOCATION ${PROJECT_SOURCE_DIR}/program)
  caisson_add_tests(${area})
endforeach()
caisson_add_script_test(near ${CMAKE_CURRENT_SOURCE_DIR}/near/short_test.sh)
caisson_add_script_test(near ${CMAKE_CURRENT_SOURCE_DIR}/near/long_test.sh)
END
install /dev/stdin program <<'END'
#!/bin/sh
[ "$1" = '--gtest_filter=Group.*' ] || echo 'Running 0 tests'
END
install /dev/stdin scripts/build <<'END'
#!/usr/bin/env bash
set -e
[[ build/build.ninja -nt tests/slow.txt ]] || cmake --preset release >/dev/null
printf '%s\n' '#!/bin/sh' 'exec "$@"' | install /dev/stdin build/tests/own_network
discovered() {
  printf "add_test($1/%s true)\n" "${@:2}"
  echo "set(test_$1_TESTS $(printf "$1/%s " "${@:2}"))"
}
discovered near Suite.Short Suite.Timed Suite.Long >build/tests/test_near.cmake
if [[ ${2:-} == quick_tests ]]; then echo 'add_test(test_far_NOT_BUILT false)'; else discovered far Far.Away; fi \
  >build/tests/test_far.cmake
END

# NAMES OPTION…: scripts/test passes with these options, and runs exactly these tests.
runs() {
  bash scripts/test "${@:2}" >said 2>&1 || { cat said && exit 1; }
  diff <(echo "$1") <(sed -nE 's|\.\*$||; s|^ *Start +[0-9]+: .*[./]||p' said | LC_ALL=C sort | paste -sd ' ')
}
runs 'Group Short Timed short_test'
grep -F '100% tests passed' said
grep -F 'left out 2 slow tests, and those in folders that it does not build: tests/far.' said
runs 'Away Group Long Short Timed long_test short_test' --all
runs 'Away Group Long Short Timed long_test short_test' --long
runs 'Away Long long_test' --slow
runs 'Group Short short_test' -- -LE alone
runs 'Long Short Timed' -- -R Suite
runs 'Away' -- -R Far.Away

# TEXT LINE…: scripts/test fails with these lines in slow.txt, and says so.
refuses() {
  printf '%s\n' 'far/*  takes long' "${@:2}" >tests/slow.txt
  rm -rf build
  if bash scripts/test -- --output-on-failure >said 2>&1; then exit 1; fi
  tr -s '\n ' ' ' <said | grep -F -- "$1" >/dev/null || { cat said && exit 1; }
}
refuses 'near/Suite.Gone matches no test' 'near/Suite.Gone  takes long'
refuses 'near/gone_test matches no test' 'near/gone_test  takes long'
refuses 'gone/* matches no test' 'gone/*  takes long'
refuses 'and a reason' 'near/Suite.Long'
refuses 'near/Suite.Short matches no test' 'near/Suite.Long  takes long' '!near/Suite.Short  is short'
refuses 'has to follow a filter' '!far/Far.Away  is short'
echo 'near/Gone.*  shares a cluster' >tests/shared.txt
refuses 'Running 0 tests'
