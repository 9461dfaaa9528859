#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The example counts on after kill -9 of its leader, and after the return of a voter that was given up. The benchmark
# reports its figures, and refuses bad arguments.
set -euo pipefail
# shellcheck source=tests/support/patience.bash
source "$CAISSON_SOURCE_DIR/tests/support/patience.bash"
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

caisson() { "$CAISSON_PROGRAM" "$@" --dir "$work/demo"; }
start() {
  "$counter" "$work/demo/replica-$1/node.toml" "$work/rocksdb-$1" >>"$work/said-$1" &
  processes[$1]=$!
}
stop() {
  kill -9 "${processes[$1]}"
  wait "${processes[$1]}" 2>/dev/null || true
  unset "processes[$1]"
}
start_anew() {
  rm -rf "$work"/{demo,rocksdb-*,said-*}
  caisson cluster start >/dev/null
  caisson cluster stop >/dev/null
  touch "$work"/said-{1,2,3}
  for i in 1 2 3; do printf '[server]\nenabled = true\n' >>"$work/demo/replica-$i/node.toml"; done
  for i in 1 2 3; do start "$i"; done
}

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
start_anew
leader=$(counter_of 5)
stop "$leader"
rm -r "$work/rocksdb-$leader"
counter_of $(($(tail -n 1 "$work/said-$leader") + 5)) >/dev/null
twice=$(sort "$work"/said-* | uniq -d)
[[ -z $twice ]] || fail "these numbers were acknowledged and lost: $twice"
for i in "${!processes[@]}"; do stop "$i"; done

start_anew
counter_of 5 >/dev/null
stop 3
# The checkpoint of replica 1 gets entries that replica 3 lacks.
end=$(patiently caisson tail)
has_saved() { caisson status --replica 1 --json | jq -e ".replicas[0].logs[0].marks.applied > $end + 10" >/dev/null; }
patiently has_saved
stop 1
stop 2
for i in 1 2; do mv "$work/demo/replica-$i/data"{,.away}; done
caisson member recover --replica 3 --i-accept-loss
for i in 1 2; do mv "$work/demo/replica-$i/data"{.away,}; done
start 3
patiently caisson tail
caisson member readmit --replica 1
compgen -G "$work/rocksdb-1.through-*/checkpoint" || fail 'the files with lost entries are still in place'
: >"$work/said-1"
start 1
patiently caisson member add --replica 1
patiently caisson leader transfer --to 1
patiently test -s "$work/said-1"
stop 1
stop 3

"$bench" --dir "$work" --puts 2000 --rounds 1 --json |
  jq -e '.puts == 2000 and .alone.p50_ns > 0 and .replicated.rounds[0].puts_per_s > 0 and .p50_ratio > 0'
[[ $("$bench" --help) == *--value-bytes* ]] || fail "--help lacks an option"
status=0
said=$("$bench" --puts none 2>&1) || status=$?
[[ $status == 2 && $said == *'--puts needs a number'* ]] || fail "a bad argument gave exit $status: $said"
