# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash disable=SC2034,SC2154
# For scripts/quickstart: three processes on this machine, which share memory.
where='three replicas on this machine'
default_lines=400000 ring_bytes_max=$((1 << 40)) patience_s=60 pause_s=0.002
cluster=''

# Emulated persistent memory consists of files. Files in /dev/shm behave most like persistent memory.
prepare() {
  local base=${TMPDIR:-/tmp}
  if [[ -z ${TMPDIR:-} && -w /dev/shm && $(room_of /dev/shm) -gt $((2 << 30)) ]]; then base=/dev/shm; fi
  work=$(mktemp -d "$base/caisson-quickstart.XXXXXX")
}

# With in_place=1 the command takes the place of this shell, so that a signal reaches it.
client() { ${in_place:+exec} "$caisson" "$@" --dir "$cluster"; }

start_replicas() {
  if [[ $(room_of "$work") -lt $((6 * ring_bytes)) ]]; then
    die "${work%/*} has no room for three replicas of $((ring_bytes >> 19)) MiB; set TMPDIR to a larger place"
  fi
  progress 'starting three replicas …'
  cluster=$work/cluster
  client cluster start --replicas 3 --persistence emulated --ring-bytes "$ring_bytes" >"$work/log" 2>&1 ||
    die "the replicas did not start: $(cat "$work/log")"
}

kill_leader() {
  local killed
  killed=$(client cluster kill --replica leader --json 2>"$work/log") ||
    die "the leader cannot be killed: $killed $(cat "$work/log")"
  leader=$(jq -r '.replica' <<<"$killed") how='kill -9'
}

bring_back() {
  client cluster start --replica "$leader" >"$work/log" 2>&1 ||
    die "replica $leader did not come back: $(cat "$work/log")"
}

# In a session of its own, where no Ctrl-C reaches it.
stop_replicas() {
  [[ -z $cluster ]] || setsid --wait "$caisson" cluster stop --dir "$cluster" >/dev/null 2>&1 || true
}

bench() {
  progress "measuring: caisson bench $* …"
  TMPDIR=$work "$caisson" bench "$@" --dir "$work/bench" --json 2>"$work/log" ||
    die "caisson bench $* failed: $(cat "$work/log")"
}

show_the_rest() {
  local latency throughput failover
  progress ''
  client cluster status
  client cluster stop >/dev/null
  rm -rf "$cluster"
  cluster=''

  build caisson_cli
  latency=$(bench append --poller default --replicas 3 --size 64 --inflight 1 --durability persisted --seconds 2)
  found 'latency, 64 bytes' "$(jq -r '"p50 \(.default_poller.p50_ns | round) ns, p99 \(.default_poller.p99_ns | round) ns until durable on a quorum (\(.persistence)); floor \(.floor.p50_ns | round) ns"' <<<"$latency")"
  throughput=$(bench append --poller default --replicas 3 --size 64 --inflight 1024 --durability persisted --seconds 2)
  found 'throughput, 64 bytes' "$(jq -r '.default_poller | "\(.appends_per_s / 1e5 | round / 10) million appends/s, \(.goodput_bytes_per_s / 1e6 | round) MB/s"' <<<"$throughput")"
  failover=$(bench failover --poller-priority 0 --replicas 3 --rounds 10)
  found 'failover' "$(jq -r '"p50 \(.p50_ns / 1e4 | round / 100) ms, p99 \(.p99_ns / 1e4 | round / 100) ms from kill -9 of the leader to the next append (10 rounds)"' <<<"$failover")"
}
