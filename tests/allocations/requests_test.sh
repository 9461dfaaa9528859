#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Over RDMA, a batch costs each follower one doorbell, one write, one read and one completion (R35). The rest of each
# bound is for the reads of heartbeats and cells.
set -euo pipefail
grep -qx 'CMAKE_BUILD_TYPE:STRING=Release' "$CAISSON_BUILD_DIR/CMakeCache.txt" ||
  { echo 'only a release build has the mock adapter'; exit 77; }

# BYTES OUTSTANDING ROUNDS CONDITION
expect() {
  local counts
  counts=$("$CAISSON_BUILD_DIR/bench/append_counts" "$1" "$2" "$3")
  jq -e "$4" <<<"$counts" >/dev/null && return
  echo "$1 bytes, $2 outstanding: expected $4 for each append, and got $counts" >&2
  exit 1
}

expect 64 1 2000 '.doorbells <= 2.1 and .requests <= 4.1 and .completions <= 2.1 and .inline_requests >= 2'
expect 64 64 200 '.doorbells * 64 <= 2.1 and .requests * 64 <= 4.1 and .completions * 64 <= 2.1'
# Each 64 KiB leave at once as a batch, and every fourth one announces a window.
expect 65536 16 20 '.doorbells <= 2.3 and .requests <= 4.8 and .bytes_out <= 2 * 65536 * 1.02'
