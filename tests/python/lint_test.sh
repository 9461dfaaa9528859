#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# flake8 finds nothing in the Python of the package, its tests, its benchmark, the examples and the campaign, and
# mypy --strict nothing in the package, in the campaign and in the examples (R67).
set -euo pipefail
cd "$CAISSON_SOURCE_DIR"
/usr/bin/python3 -m flake8 --isolated --jobs 1 --max-line-length 100 python bench/{python,changes} tests/python examples \
  scripts/{lint-plan,reference} tests/operations{,/campaign}
/usr/bin/python3 -m mypy --strict --scripts-are-modules --cache-dir /dev/null python/caisson examples/*.py \
  bench/changes scripts/{lint-plan,reference} tests/operations/{*.py,campaign}
