#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# scripts/checks/choose gives the checks whose files have changed, and in turns all of them. CI can run each.
set -euo pipefail
choose=$CAISSON_SOURCE_DIR/scripts/checks/choose
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
unset "${!GIT_@}"
export GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1 CAISSON_BASE=HEAD
# One file of this tree for each check, so that a folder that moves takes its pattern along.
declare -A checks_of=(
  [core/replication/election.cpp]=''
  [tests/model/run]=models
  [bench/peers/build]=peers
  [core/log/entry_format.cpp]=fuzzers
  [scripts/package/build]=packages
  [bench/hosts/qualify_run.cpp]=qualify
  [transport/verbs/verbs_writes.cpp]=adapter
  [pmem/disk_file.cpp]=init-setup
  [tests/systems/build]=system
  [core/CMakeLists.txt]='packages system'
)
for file in "${!checks_of[@]}"; do install -D "$CAISSON_SOURCE_DIR/$file" "$file"; done
git init -q . && git add -A && git -c user.name=test -c user.email=test@example.org commit -qm files

# CHECK…: the choice of turn 0 has these checks, and that of its turn, once each.
expect() { diff <(printf '%s\n' models "$@" | sort -u) <("$choose" 0 | sort); }
for file in "${!checks_of[@]}"; do
  read -ra checks <<<"${checks_of[$file]}"
  echo changed >>"$file"
  expect "${checks[@]}"
  rm "$file"
  expect "${checks[@]}"
  git checkout -q .
done

in_turns=$(for turn in {100..107}; do "$choose" "$turn"; done | sort)
diff <(xargs -n 1 <<<"${checks_of[*]}" | sort -u) - <<<"$in_turns"
for check in $in_turns; do grep -q "^occasional_${check//-/_}() " "$CAISSON_SOURCE_DIR/scripts/checks/ci.bash"; done
