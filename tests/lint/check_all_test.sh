#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# scripts/check-all stops at a step that fails, goes on there, and counts a pass only for the files that it was made with.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/tree/scripts/checks"
cd "$work/tree"
unset "${!GIT_@}"
export GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1
cp "$CAISSON_SOURCE_DIR"/.gitignore .
cp "$CAISSON_SOURCE_DIR"/scripts/{check-all,usage.bash} scripts
cat >scripts/checks/steps.bash <<'END'
step one 'the first' 'echo one >>../ran'
step two 'the second' 'echo two >>../ran; [[ -e ../mended ]]; true'
step three 'the third' 'echo three >>../ran'
END
git init -q . && git add -A && git -c user.name=test -c user.email=test@example.org commit -qm steps

# STATUS STEPS WORDS ARGUMENT…: check-all ends so, has run these steps, and says these words.
expect() {
  local status=0 said
  : >../ran
  said=$(scripts/check-all "${@:4}" 2>&1) || status=$?
  if [[ $status != "$1" || $(xargs <../ran) != "$2" || $said != *"$3"* ]]; then
    echo "check-all ${*:4}: expected $1, '$2' and '$3'; got $status, '$(xargs <../ran)' and: $said" >&2
    exit 1
  fi
}
expect 1 'one two' 'scripts/check-all two'
expect 1 two 'one: has passed'
touch ../mended
expect 0 'two three' 'All 3 steps have passed'
expect 0 three 'three: passed' three
expect 2 '' "'four' is no step" one four

echo changed >file
expect 0 '' 'other files' --list
expect 0 '' 'have not run with the present files: one two three' --resume
expect 0 'one two three' 'All 3 steps have passed'
rm ../mended
expect 1 two FAILED two
expect 1 two FAILED --resume

# Calls side by side do not disturb each other.
seq 16 | xargs -P 16 -I {} scripts/check-all one >/dev/null
