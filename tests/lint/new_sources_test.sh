#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The turns of scripts/new-sources give clang-tidy every source since a release, and no other file.
set -euo pipefail
list=$CAISSON_SOURCE_DIR/scripts/new-sources
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
unset "${!GIT_@}"
export GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1
git init -q .
commit() { git add -A && git -c user.name=test -c user.email=test@example.org commit -qm change; }
add() { seq -f "$1 %g" 20 >"$1" && commit; }

add old.cpp
release=$(git rev-parse HEAD)
diff /dev/null <("$list" "$release" 7)
for name in deleted renamed {01..13}; do add "$name.cpp"; done
add header.hpp
git rm -q deleted.cpp
git mv old.cpp moved.cpp
git mv renamed.cpp 14.cpp
commit

all=$(printf '%s.cpp\n' {14..01})
diff - <("$list" "$release") <<<"$all"
# Ten files beside the four newest make three shares.
for turn in 100 101 102; do
  "$list" "$release" "$turn" >"turn-$turn"
  diff <(head -n 4 <<<"$all") <(head -n 4 "turn-$turn")
  [[ $(wc -l <"turn-$turn") -le 8 ]]
done
diff - <(sort -ru turn-*) <<<"$all"

"$list" 0123456789abcdef 2>/dev/null | grep -x moved.cpp
