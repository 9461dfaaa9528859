#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Each line of tests/alone.txt names a test that exists, and a reason. A renamed test would otherwise get neighbours.
source "$(dirname "$0")/lint.bash"

check() {
  local line reason test found
  while read -r line reason; do
    [[ -n $reason ]] || echo "tests/alone.txt: $line has no reason"
    found=0
    [[ ! -f tests/$line.sh ]] || found=1
    for test in $(tests_in <(cat "tests/${line%%/*}"/*_test.cpp 2>/dev/null)); do
      # shellcheck disable=SC2053
      [[ $test != ${line##*/} ]] || found=1
    done
    ((found)) || echo "tests/alone.txt: $line matches no test"
  done < <(grep '^[a-z]' tests/alone.txt)
}

# LINE
tree() {
  sample tests/engine/a_test.cpp <<<'TEST(Idle, Sleeps) {}'
  sample tests/engine/b_test.sh </dev/null
  sample tests/alone.txt <<<"$1"
}

clean
tree $'engine/Idle.* measures\nengine/b_test measures'
passed
tree 'engine/Busy.* measures'
caught 'engine/Busy.\* matches no test'
tree 'engine/Idle.*'
caught 'has no reason'
finish
