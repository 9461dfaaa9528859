#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# No shipped binary contains a fault point. Only caisson-faulty does.
set -euo pipefail
cd "$CAISSON_BUILD_DIR"

# The program or archive defines or uses something of tests/fault_points.
holds_points() { [[ $(nm -C "$1" 2>/dev/null | grep -c 'caisson::points::') -gt 0 ]]; }

if ! holds_points bin/caisson-faulty; then
  echo "bin/caisson-faulty holds no fault point, or nm cannot tell" >&2
  exit 1
fi
faults=0
for file in bin/caisson bin/caisson-bench $(find base pmem transport core tools bench -name 'libcaisson_*.a'); do
  if holds_points "$file"; then
    echo "$file holds fault points: they belong into tests/fault_points, and come in by core/engine/fault_hooks.hpp" >&2
    faults=$((faults + 1))
  fi
done
exit $((faults > 0))
