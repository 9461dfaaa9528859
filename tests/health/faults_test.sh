#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A few faults on each fabric, at the same time. scripts/check-all runs all of them.
set -euo pipefail
faults=$(dirname "$0")/faults
"$faults" tcp mtu-to frozen:leader identity &
tcp=$!
status=0
"$faults" dpdk data-from mtu-to control-to || status=$?
wait "$tcp" || status=$?
exit "$status"
