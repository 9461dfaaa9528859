#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The tests of the RDMA fabric pass on the mock adapter, which needs no virtual machine.
set -euo pipefail
grep -qx 'CMAKE_BUILD_TYPE:STRING=Release' "$CAISSON_BUILD_DIR/CMakeCache.txt" ||
  { echo 'only a release build has the mock adapter'; exit 77; }
LD_PRELOAD=$CAISSON_BUILD_DIR/bench/libcaisson_mock_verbs.so \
  "$CAISSON_BUILD_DIR/tests/test_transport" --gtest_brief=1 --gtest_filter='*/verbs*:Verbs*-*/verbs_flush'
