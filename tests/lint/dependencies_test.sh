#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# scripts/dependencies is the only list of the libraries that caisson is built on. A second list would miss the next one.
source "$(dirname "$0")/lint.bash"

# One name on a line is a message or a probe; two are a list.
check() {
  local libraries path
  libraries=$("$CAISSON_SOURCE_DIR/scripts/dependencies" peers releases guest-tree | grep -e '-dev$' | paste -sd '|')
  while IFS= read -r path; do
    grep -nE "($libraries).*($libraries)" "$path" | sed "s|^|$path:|; s|$|: take these from scripts/dependencies|"
  done < <(files_with '^(scripts|bench|python|tests|\.ci)/' "$libraries" | grep -vE '\.md$|dependencies(_test\.sh)?$')
  return 0
}

clean
sample scripts/guest/tree <<<'packages=(libssl-dev libhwloc-dev)'
caught '^scripts/guest/tree:1:'
sample scripts/a <<<'echo "install librocksdb-dev"'
passed
finish
