#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# tests/mutants/choose begins with the mutants of a change, gives at least 16, and in turns all of them.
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

[[ $("$choose" 7 | sort -u | wc -l) -eq 16 ]]
[[ $(for turn in {100..104}; do "$choose" "$turn"; done | sort -u | wc -l) -eq 40 ]]

echo changed | tee -a file-3.cpp >>tests/mutants/12-name.patch
"$choose" 7 >chosen
[[ $(sed -n 1p chosen) == 12-name && $(sort -u chosen | wc -l) -eq 19 ]]
diff <(printf '%s-name\n' {30..39}) <(sed -n 2,11p chosen | sort)
