#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A DPDK port on an interface of the kernel reports each trouble of that interface, and outlives it.
set -euo pipefail
program=$CAISSON_BUILD_DIR/tests/test_dpdk
[[ -x $program ]] || { echo 'skipped: this build has no DPDK; install libdpdk-dev' >&2; exit 77; }
CAISSON_TEST_DPDK=af_packet "$CAISSON_SOURCE_DIR/scripts/ethernet" "$program" --gtest_brief=1 --gtest_filter='DpdkInterface*'
