#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The tests of the DPDK fabric pass through a bridge of the kernel, with small and large packets.
set -euo pipefail
for mtu in 1500 9000; do
  CAISSON_TEST_DPDK=af_packet CAISSON_TEST_MTU=$mtu "$CAISSON_SOURCE_DIR/scripts/ethernet" --mtu "$mtu" \
    "$CAISSON_BUILD_DIR/tests/test_transport" --gtest_brief=1 --gtest_filter='*/dpdk:DpdkDevice*'
done
