#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The preset of scripts/quickstart names libraries of the tree, and no other test uses it. It must configure, and that
# without the packages which only `scripts/setup` without --quickstart installs.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$CAISSON_SOURCE_DIR"
cmake --preset quickstart -B "$work" --no-warn-unused-cli -DCMAKE_DISABLE_FIND_PACKAGE_{GTest,rapidcheck,benchmark}=ON >/dev/null
commands=$(ninja -C "$work" -t commands caisson_cli)
grep -q -- '-o bin/caisson-bench ' <<<"$commands"
if grep -E -- 'libcaisson-rocksdb|libcaisson-dpdk|librte_|librocksdb|/tests/' <<<"$commands"; then
  echo 'the quickstart builds more than the two programs' >&2
  exit 1
fi
