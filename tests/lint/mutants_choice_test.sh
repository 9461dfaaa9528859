#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# tests/mutants/choose begins with the mutants of a change, gives exactly 16, and in turns all of them.
set -euo pipefail
choose=$CAISSON_SOURCE_DIR/tests/mutants/choose
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
unset "${!GIT_@}"
export GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1 CAISSON_BASE=HEAD
mkdir -p tests/mutants
for n in {10..49}; do
  echo "+++ b/file-${n:0:1}.cpp" >"tests/mutants/$n-name.patch"
  echo "$n-name Suite.* - I1" >>tests/mutants/table.txt
done
touch file-{1..4}.cpp
git init -q . && git add -A && git -c user.name=test -c user.email=test@example.org commit -qm mutants

# TURN…: how many different mutants these turns have.
different() { for turn; do "$choose" "$turn"; done | sort -u | wc -l; }
# TURN: writes its choice to the file `chosen`.
choose_16() {
  "$choose" "$1" >chosen
  [[ $(wc -l <chosen) -eq 16 && $(sort -u chosen | wc -l) -eq 16 ]]
}

choose_16 7
[[ $(different 100 101) -eq 32 ]]
[[ $(different 100 101 102) -eq 40 ]]

echo changed | tee -a file-3.cpp >>tests/mutants/12-name.patch
choose_16 7
[[ $(sed -n 1p chosen) == 12-name ]]
diff <(printf '%s-name\n' {30..39}) <(sed -n 2,11p chosen | sort)

# A large change leaves four places to the others.
echo changed | tee -a file-1.cpp >>file-2.cpp
choose_16 7
[[ $(sed -n 1p chosen) == 12-name && $(grep -c ^4 chosen) -eq 4 ]]
[[ $(different 100 101 102) -eq 40 ]]

# A change of all files leaves no others.
echo changed >>file-4.cpp
choose_16 7
