#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Every mutant of the table has a patch that applies to this tree, and a test to catch it. Every patch is in the table.
# CI tries only a few mutants in each run, so such a fault would otherwise stop a later change.
source "$(dirname "$0")/lint.bash"

table=tests/mutants/table.txt

# FILTER TESTS: a pattern of the gtest filter matches one of these lines. The sources do not have the parts that gtest
# adds to the name of a test with parameters, so a pattern loses its prefix, and all behind the first * of the name.
matches_one() {
  local pattern expression=''
  local -a patterns
  IFS=: read -ra patterns <<<"${1%%:-*}"
  for pattern in "${patterns[@]##*/}"; do
    [[ ! $pattern =~ ^[^.]*\.[^*]*\* ]] || pattern=${BASH_REMATCH[0]}
    pattern=${pattern/./\\.}
    expression+="|${pattern//\*/[[:graph:]]*}"
  done
  [[ $'\n'$2$'\n' =~ $'\n'(${expression#|})$'\n' ]]
}

# Each patch has a hunk, and applies. One run of patch for all of them takes a fraction of the time.
all_apply() {
  [[ -z $(grep -L '^@@ ' tests/mutants/*.patch) ]] && cat tests/mutants/*.patch | patch -s -f -p1 --dry-run &>/dev/null
}

check() {
  local name filter area patch in_doubt=0
  local -A tests=() named=()
  all_apply || in_doubt=1
  while read -r name filter _; do
    patch=tests/mutants/$name.patch
    named[$patch]=1
    if ((in_doubt)) || [[ ! -f $patch ]]; then
      patch -s -f -p1 --dry-run -i "$patch" &>/dev/null || echo "$patch: is missing, or does not apply"
    fi
    filter=${filter#mock:} filter=${filter#guest:} area=simulator
    [[ $filter != */* ]] || area=${filter%%/*} filter=${filter#*/}
    [[ -v tests[$area] ]] || tests[$area]=$(tests_in <(cat "tests/$area"/*_test.cpp))
    matches_one "$filter" "${tests[$area]}" || echo "$table: $name: $filter matches no test of tests/$area"
  done < <(grep '^[0-9]' "$table")
  for patch in tests/mutants/*.patch; do
    [[ -v named[$patch] ]] || echo "$patch: is not in $table"
  done
}

# FILTER SOURCE
tree() {
  sample "$table" <<<"01-off $1 - I1"
  sample tests/mutants/01-off.patch <<<$'--- a/a.cpp\n+++ b/a.cpp\n@@ -1 +1 @@\n-on\n+off'
  sample tests/engine/a_test.cpp <<<'TEST_P(Ring, Wraps) {}'
  sample a.cpp <<<"$2"
}

clean
tree 'mock:engine/Sizes/Ring.Wr*Small:-*OneSided' on
passed
tree 'engine/Ring.Wraps' other
caught '01-off.patch: is missing, or does not apply'
tree 'engine/Ring.Fills*' on
caught 'Ring.Fills\* matches no test'
tree 'engine/Ring.Wraps' on
sample tests/mutants/02-other.patch </dev/null
caught '02-other.patch: is not in'
finish
