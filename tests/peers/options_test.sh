#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# bench/peers/run refuses a table on disks that would not be one, before it installs or builds anything.
set -euo pipefail

# TEXT OPTION…: the script ends with exit code 2, and says this.
refused() {
  local status=0 said
  said=$("$CAISSON_SOURCE_DIR/bench/peers/run" --no-build "${@:2}" 2>&1) || status=$?
  if [[ $status -ne 2 || $said != *"$1"* ]]; then
    echo "${*:2}: expected exit code 2 and '$1'; got $status and '$said'" >&2
    exit 1
  fi
}

refused '--disk needs a value' --disk
refused 'name a directory' --disk /dev/null
refused 'lies on tmpfs' --disk /dev/shm
refused "'libpmemlog' is none of" --only libpmemlog --disk /var/tmp
refused "'caisson' is none of" --disk /var/tmp --only etcd,caisson
