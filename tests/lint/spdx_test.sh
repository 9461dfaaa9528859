#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Every file that can carry a comment names its licence in its first three lines.
source "$(dirname "$0")/lint.bash"

check() {
  local path
  local -a lines
  while IFS= read -r path; do
    mapfile -n 3 lines <"$path"
    if [[ ${lines[*]} != *'SPDX-License-Identifier: BSD-3-Clause'* ]]; then
      echo "$path: has no line \"SPDX-License-Identifier: BSD-3-Clause\" among its first three"
    fi
  done < <(files '.' | grep -vE '(\.jsonl?|\.md|\.txt|\.patch|\.diff|\.svg|\.png|\.xz|^LICENSE|^\.gitignore|^\.clang-format)$' ;
           files '(^|/)CMakeLists\.txt$')
}

clean
sample core/log/a.cpp <<<'int n;'
caught '^core/log/a.cpp: '
sample scripts/run <<<'#!/bin/sh'
caught '^scripts/run: '
sample pmem/CMakeLists.txt <<<'add_library(a a.cpp)'
caught '^pmem/CMakeLists.txt: '
sample a.proto <<<'// SPDX-License-Identifier: BSD-3-Clause'
passed

# PATH: a clone with this new file, which lacks the line.
clone_with() {
  sample core/README.md <<<'# Core'
  git -C "$lint_samples" init -q
  git -C "$lint_samples" add core
  sample "$1" <<<'text'
}
clone_with core/new.cpp
caught '^core/new.cpp: '
clone_with try/node.toml
sample hello.cpp <<<'int main() {}'
passed
finish
