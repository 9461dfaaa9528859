#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Each script that the manual names belongs to a step of scripts/check-all: a step runs it, or a script or test that a
# step runs. A script that nothing runs stops working unseen.
source "$(dirname "$0")/lint.bash"

# FILE…: those of `scripts` that these files name outside of comments.
named_in() { grep -hv '^[[:space:]]*\(#\|//\)' "$@" | grep -oFwf <(echo "$scripts") | sort -u || true; }

check() {
  local scripts reached before='' script
  local -a runners pages
  scripts=$(files_with '^(scripts|tests|bench|python)/[^.]+$' '^#!')
  reached=scripts/check-all
  while [[ $reached != "$before" ]]; do
    before=$reached
    # A linter names scripts, but runs none.
    mapfile -t runners < <(echo "$reached" && files '^scripts/(checks|replicas)/|^tests/.*_test\.(sh|cpp)$' | grep -vE '/lint(/|_test)')
    reached=$({ echo "$reached" && named_in "${runners[@]}"; } | sort -u)
  done
  mapfile -t pages < <(files '\.md$')
  for script in $(cat "${pages[@]}" | grep -oFwf <(echo "$scripts") | sort -u); do
    grep -qxF "$script" <<<"$reached" || echo "$script: the manual names it, and no step runs it: add one to scripts/checks/steps.bash"
  done
}

# STEP-COMMAND
tree() {
  sample README.md <<<'Run `scripts/inner`.'
  sample scripts/check-all <<<'#!/bin/bash'
  sample scripts/checks/steps.bash <<<"step a b $1"
  sample scripts/outer <<<$'#!/bin/bash\nscripts/inner'
  sample scripts/comment <<<$'#!/bin/bash\n# scripts/inner'
  sample scripts/inner <<<'#!/bin/bash'
  sample tests/python/lint_test.sh <<<'flake8 scripts/inner'
}

clean
tree scripts/outer
passed
tree scripts/comment
caught '^scripts/inner: '
finish
