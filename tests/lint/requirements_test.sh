#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# tests/requirements.md has one item for every number. The tests and mutants that an item names exist, and each of
# its mutants must make one of its tests fail. A requirement or a scenario names a test, or says what is open. A
# safety rule names a mutant that breaks it.
source "$(dirname "$0")/lint.bash"

page=tests/requirements.md
mutants=tests/mutants/table.txt
numbers=(R{1..72} P{1..27} I{1..8} S{1..23} H1 H1Prime H2a H2b H2c H{3..16})

# One line for each item, its fields separated by tabs: number, tests, mutants, open or not.
items() {
  awk '
    function names(text, form,   found) {
      while (match(text, form)) {
        found = found " " substr(text, RSTART, RLENGTH)
        text = substr(text, RSTART + RLENGTH)
      }
      gsub("`", "", found)
      return found
    }
    function finish(   tests, broken_by) {
      if (number == "") return
      tests = broken_by = ""
      if (match(notes, /Tests: [^:]*/)) tests = names(substr(notes, RSTART, RLENGTH), "`[^`]+`")
      if (match(notes, /Mutants: [0-9, ]+/)) broken_by = names(substr(notes, RSTART, RLENGTH), "[0-9]+")
      print number "\t" tests "\t" broken_by "\t" (notes ~ /(^| )Open[:.]/ ? "open" : "")
      number = notes = ""
    }
    /^- \*\*[RPISH][0-9]/ { finish(); number = $2; gsub(/\*/, "", number); next }
    /^  - / { if (number != "") notes = substr($0, 5); next }
    /^    / { if (notes != "") notes = notes " " substr($0, 5); next }
    /^[^ ]/ { finish() }
    END { finish() }' "$page"
}

# Of the sources: Suite.Name, and scripts by their names.
existing() {
  files '^tests/.*_test\.cpp$' | while IFS= read -r path; do
    tests_in "$path"
  done
  files '^tests/.*_test\.sh$' | sed 's|.*/||; s|\.sh$||'
}

# MUTANT TEST…: one of its filters in the table matches one of the tests. Needs `filters`.
breaks_one() {
  local pattern test
  local -a patterns
  IFS=: read -ra patterns <<<"${filters[$1]}"
  shift
  for pattern in "${patterns[@]}"; do
    for test; do
      # shellcheck disable=SC2053
      if [[ $test == $pattern ]]; then return 0; fi
    done
  done
  return 1
}

check() {
  [[ -f $page ]] || { echo "$page: is not there"; return 0; }
  local number tests broken_by open test mutant filter
  local -A seen=() tree=() filters=()
  while IFS= read -r test; do tree[$test]=1; done < <(existing)
  while read -r mutant filter _; do
    if [[ $mutant == [0-9]* ]]; then
      filter=${filter#guest:}
      filters[${mutant%%-*}]+=${filter##*/}:
    fi
  done <"$mutants"
  while IFS=$'\x1f' read -r number tests broken_by open; do
    seen[$number]=$((${seen[$number]:-0} + 1))
    for test in $tests; do
      [[ -v tree[$test] ]] || echo "$page: $number names the test $test, which is not there"
    done
    for mutant in $broken_by; do
      if [[ ! -v filters[$mutant] ]]; then
        echo "$page: $number names the mutant $mutant, which is not there"
      elif ! breaks_one "$mutant" $tests; then
        echo "$page: $number names the mutant $mutant, which breaks none of its tests: name one from $mutants"
      fi
    done
    if [[ $number != I* && -z $tests && -z $open ]]; then
      echo "$page: $number names no test and does not say what is open"
    fi
    if [[ $number == P* && -z $broken_by ]]; then echo "$page: rule $number names no mutant"; fi
  done < <(items | tr '\t' '\037')
  for number in "${numbers[@]}"; do
    [[ ${seen[$number]:-0} -eq 1 ]] || echo "$page: has not one item for $number"
  done
  return 0
}

# shellcheck disable=SC2016
whole() {
  for number in "${numbers[@]}"; do
    printf -- '- **%s** *Title.* What holds\n  in two lines, at level `local`.\n  - Tests: `S1.Holds`,\n    `S2.Holds`. Mutants: 01.\n' "$number"
  done
}

# TEST MUTANT: what the page may name.
tree() {
  sample tests/simulator/a_test.cpp <<<"TEST(S1, $1) {} TEST(S2, Holds) {}"
  sample "$mutants" <<<"$2-no-revocation  S3.*:S1.*  -  I1"
}

clean
tree Holds 01
whole | sample tests/requirements.md
passed
tree HoldsOtherwise 01
whole | sample tests/requirements.md
caught '^tests/requirements.md: R1 names the test S1.Holds'
tree Holds 02
whole | sample tests/requirements.md
caught '^tests/requirements.md: R1 names the mutant 01, which is not there'
tree Holds 01
whole | sed 's/`S1.Holds`/`S2.Holds`/' | sample tests/requirements.md
caught 'R1 names the mutant 01, which breaks none of its tests'
for number in P7 S23 H2b I8; do
  tree Holds 01
  whole | grep -v "^- \*\*$number\*\*" | sample tests/requirements.md
  caught "has not one item for $number"
done
tree Holds 01
whole | sed '/^- \*\*R9\*\*/,/Mutants/{/Tests/d; /Mutants/d}' | sample tests/requirements.md
caught 'R9 names no test and does not say what is open'
tree Holds 01
whole | sed '/^- \*\*R9\*\*/,/Mutants/{s/Tests:.*/Open./; /Mutants/d}' | sample tests/requirements.md
passed
tree Holds 01
whole | sed '/^- \*\*P9\*\*/,/Mutants/s/ Mutants: 01.//' | sample tests/requirements.md
caught 'rule P9 names no mutant'
finish
