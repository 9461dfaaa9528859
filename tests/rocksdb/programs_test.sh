#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The example counts on after kill -9 of its leader. The benchmark reports its figures, and refuses bad arguments.
set -euo pipefail
counter=$CAISSON_BUILD_DIR/examples/rocksdb/counter
bench=$CAISSON_BUILD_DIR/bin/caisson-rocksdb-bench
if ! pkg-config --exists 'rocksdb >= 7.8'; then
  echo "all tests of caisson::rocksdb are skipped, because RocksDB is missing. Install librocksdb-dev"
  exit 77
fi
work=$(mktemp -d -p /dev/shm)
processes=()
clean_up() {
  kill -9 "${processes[@]}" 2>/dev/null || true
  wait 2>/dev/null
  "$CAISSON_PROGRAM" cluster stop --dir "$work/demo" >/dev/null 2>&1 || true
  rm -rf "$work"
}
trap clean_up EXIT
fail() {
  echo "$*" >&2
  exit 1
}

"$CAISSON_PROGRAM" cluster start --dir "$work/demo" >/dev/null
"$CAISSON_PROGRAM" cluster stop --dir "$work/demo" >/dev/null
touch "$work"/said-{1,2,3}
for i in 1 2 3; do
  "$counter" "$work/demo/replica-$i/node.toml" "$work/rocksdb-$i" >>"$work/said-$i" &
  processes[i]=$!
done

# NUMBER: waits until a replica has printed it, and names that replica.
counter_of() {
  local file
  for _ in $(seq $((3000 * ${CAISSON_TEST_SLOWNESS:-1}))); do
    if file=$(grep -lx "$1" "$work"/said-*); then
      echo "${file##*-}"
      return
    fi
    sleep 0.01
  done
  fail "no replica has counted to $1"
}
leader=$(counter_of 5)
kill -9 "${processes[leader]}"
wait "${processes[leader]}" 2>/dev/null || true
unset 'processes[leader]'
rm -r "$work/rocksdb-$leader"
counter_of $(($(tail -n 1 "$work/said-$leader") + 5)) >/dev/null
twice=$(sort "$work"/said-* | uniq -d)
[[ -z $twice ]] || fail "these numbers were acknowledged and lost: $twice"

"$bench" --dir "$work" --puts 2000 --rounds 1 --json |
  jq -e '.puts == 2000 and .alone.p50_ns > 0 and .replicated.rounds[0].puts_per_s > 0 and .p50_ratio > 0'
[[ $("$bench" --help) == *--value-bytes* ]] || fail "--help lacks an option"
status=0
said=$("$bench" --puts none 2>&1) || status=$?
[[ $status == 2 && $said == *'--puts needs a number'* ]] || fail "a bad argument gave exit $status: $said"
