#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Without --log, `caisson trim` and `caisson read` use the first log. So a message that advises them names its log.
source "$(dirname "$0")/lint.bash"

check() {
  # Makes one line of each file, and joins the parts of each literal. The examples of --help begin with two blanks.
  # shellcheck disable=SC2016
  files_with '^(core|pmem|recipes|tools)/.*\.(cpp|hpp)$' '\b(trim|read)\b' |
    xargs -r -d '\n' awk 'FNR == 1 { printf "\n%s:", FILENAME } !/^ *\/\// { printf "%s ", $0 }' | sed 's/" *"//g' |
    grep -oP '^[^:]+:|(?<!\\n  |"  |\| )caisson (trim|read)\b(?! --log ).{0,20}' |
    awk '/^caisson / { print path " add --log to: " $0; next } { path = $0 }' || true
}

clean
sample core/a.cpp <<<'return "give them up: caisson trim --through 5";'
caught '^core/a.cpp: add --log to: caisson trim'
sample recipes/a.cpp <<<$'return "save them (caisson "\n  "read --to 5)";'
caught '^recipes/a.cpp: add --log to: caisson read'
sample core/a.cpp <<<$'return "drop them (caisson trim "\n  "--log {} --through {})";'
sample tools/a.cpp <<<$'add("  caisson trim --dir D\\n"\n  "  caisson read --dir D\\n");'
passed
finish
