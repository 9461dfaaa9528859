#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# No two classes share a name, because in one namespace the linker would silently mix their inline functions. Nested
# classes, structs, tests and examples may repeat a name.
source "$(dirname "$0")/lint.bash"

check() {
  files '^(include|base|pmem|transport|core|recipes|tools|bench)/.*\.(cpp|hpp)$' |
    xargs -r -d '\n' grep -HoP '^class (\[\[\w+\]\] |alignas\(\w+\) )?\K\w+(?=( final)?( \{| : |$))' |
    awk -F: '$2 in first { print $1 ": class " $2 " is in " first[$2] ", too: rename one"; next } { first[$2] = $1 }' || true
}

clean
for head in 'class Writer {' 'class Writer final : public Base {' 'class [[nodiscard]] Writer {'; do
  sample core/log/a.hpp <<<'class Writer {'
  sample tools/b.cpp <<<"$head"
  caught '^tools/b.cpp: class Writer is in core/log/a.hpp'
done
sample core/log/a.hpp <<<'class Writer {'
sample core/log/b.hpp <<<$'class Writer;\nclass Writer::Impl {\n  class Writer {'
sample tests/log/a_test.cpp <<<'class Writer {'
passed
finish
