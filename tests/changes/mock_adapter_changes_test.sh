#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# On the mock adapter, nodes and logs come and go, and rings grow.
set -euo pipefail
grep -qx 'CMAKE_BUILD_TYPE:STRING=Release' "$CAISSON_BUILD_DIR/CMakeCache.txt" ||
  { echo 'only a release build has the mock adapter'; exit 77; }
unset CAISSON_TEST_DPDK CAISSON_TEST_SETUP  # these would choose another fabric
LD_PRELOAD=$CAISSON_BUILD_DIR/bench/libcaisson_mock_verbs.so \
  CAISSON_TEST_VERBS=mock0 "$CAISSON_BUILD_DIR/tests/test_changes" --gtest_brief=1 --gtest_filter='*OneSided*'
