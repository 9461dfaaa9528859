#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The tests of the RDMA fabric pass on the mock adapter, which needs no virtual machine.
set -euo pipefail
LD_PRELOAD=$CAISSON_BUILD_DIR/bench/libcaisson_mock_verbs.so ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 \
  "$CAISSON_BUILD_DIR/tests/test_transport" --gtest_brief=1 --gtest_filter='*/verbs*:Verbs*-*/verbs_flush'
