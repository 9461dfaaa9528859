# SPDX-License-Identifier: BSD-3-Clause
# How bench/peers/run starts each system, and appends to it. For each NAME there is an entry in every table, and
#   start_NAME  starts the servers that run while its points are measured; missing if it needs none
#   point_NAME SIZE OUTSTANDING BATCH TIMED_EVERY  prints what one run measured, as a JSON object
# The caller provides: program (caisson), bin (the load generators), servers (where they are unpacked), seconds,
# home (an empty directory for this system), disk (empty if the data lies in memory), and the functions of
# processes.bash.
# shellcheck shell=bash disable=SC2034,SC2154,SC2317

names=(caisson-default caisson caisson-client caisson-map libraft redis etcd libpmemlog rocksdb)

declare -A title=(
  [caisson-default]='caisson'
  [caisson-plain]='caisson, without TLS and archive'
  [caisson]='caisson, inline poller'
  [caisson-client]='caisson, as a client'
  [caisson-map]='caisson, map of a client'
  [libraft]='libraft'
  [redis]='Redis'
  [etcd]='etcd'
  [libpmemlog]='libpmemlog'
  [rocksdb]='RocksDB'
)
declare -A copies=(
  [caisson-default]=3 [caisson-plain]=3 [caisson]=3 [caisson-client]=3 [caisson-map]=3
  [libraft]=3 [redis]=3 [etcd]=3 [libpmemlog]=1 [rocksdb]=1
)
declare -A timed_at=(
  [caisson-default]='in the process' [caisson-plain]='in the process' [caisson]='in the process'
  [caisson-client]='at the client' [caisson-map]='at the client' [libraft]='in the process'
  [redis]='at the client' [etcd]='at the client' [libpmemlog]='in the process' [rocksdb]='in the process'
)
declare -A how=(
  [caisson-default]='caisson bench append, default options: three processes, shared memory, persisted by two of them; batches are atomic, of 16'
  [caisson]='the appending thread drives the leader (poller.inline), on a core of its own; otherwise as caisson'
  [caisson-client]='three processes; the client library, over TLS on loopback'
  [caisson-map]='Map::put through the client library, to one key like etcd; otherwise as the client'
  [libraft]='three processes, TCP on loopback; raft_apply in the leader; a snapshot every 512 MiB, 262144 entries at most'
  [redis]='XADD, then WAIT 1, in pipelines of hiredis; a primary and two replicas, appendfsync always'
  [etcd]='Put to the leader over gRPC; three members'
  [libpmemlog]='pmemlog_append, and pmemlog_appendv for batches of 16; PMEM_IS_PMEM_FORCE=1; the log begins again when it is full'
  [rocksdb]='Put with WriteOptions::sync; one thread for each that is outstanding; a WriteBatch for batches of 16'
)
# Each line: bytes, outstanding, entries of an atomic batch, one append in so many timed.
declare -A points=(
  [caisson-default]='64 1 1 1
    64 64 1 1
    64 1024 1 1
    64 1024 16 1
    65536 16 1 1'
  [caisson]='64 1 1 1
    64 64 1 1
    64 1024 1 1
    64 1024 16 1
    65536 16 1 1'
  [caisson-client]='64 1 1 1
    64 64 1 1
    64 4096 1 1
    65536 4 1 1
    65536 16 1 1'
  [caisson-map]='64 1 1 1
    64 64 1 1
    64 1024 1 1
    65536 4 1 1
    65536 16 1 1'
  [libraft]='64 1 1 1
    64 64 1 1
    64 1024 1 1
    65536 4 1 1
    65536 16 1 1'
  [redis]='64 1 1 1
    64 64 1 1
    64 4096 1 1
    65536 1 1 1
    65536 64 1 1'
  [etcd]='64 1 1 1
    64 64 1 1
    64 1024 1 1
    65536 4 1 1
    65536 16 1 1'
  [libpmemlog]='64 1 1 1
    64 1 1 16
    64 1 16 1
    65536 1 1 1'
  [rocksdb]='64 1 1 1
    64 1 1 16
    64 4 1 16
    64 1 16 1
    65536 1 1 1'
)

# The copies that a system promises to have flushed when it acknowledges. Empty if the data lies in memory.
declare -A flushed=()

# Changes the tables for data on a disk.
choose_disks() {
  local name
  names=(caisson-default caisson-plain caisson-client caisson-map libraft redis etcd rocksdb)
  flushed=(
    [caisson-default]='2 of 3' [caisson-client]='2 of 3' [caisson-map]='2 of 3' [libraft]='2 of 3'
    [caisson-plain]='2 of 3' [redis]='only the primary' [etcd]='2 of 3' [rocksdb]='1 of 1'
  )
  how['caisson-default']='caisson bench tcp, default options: three processes, TCP and TLS on loopback, persistence disk, archives; batches are atomic, of 16'
  how['caisson-client']='three processes with TCP, TLS, persistence disk and archives; the client library, over TLS on loopback'
  how['caisson-plain']='as caisson, but on the terms of libraft: without TLS, and without archives'
  how['redis']+='; WAIT promises that a replica has received an entry, and no flush there'
  # A flush takes long, so more outstanding appends may share it.
  for name in caisson-default caisson-client caisson-map libraft etcd; do points[$name]+=$'\n65536 64 1 1'; done
  points['caisson-plain']=${points['caisson-default']}
  points['rocksdb']+=$'\n64 16 1 1\n65536 16 1 1'
}

# PEER SIZE OUTSTANDING BATCH TIMED_EVERY ARGUMENT…: runs the peer's load generator.
load() {
  local peer=$1 size=$2 outstanding=$3 batch=$4 timed_every=$5
  shift 5
  run_process "$bin/caisson-load-$peer" --size "$size" --outstanding "$outstanding" --batch "$batch" \
    --timed-every "$timed_every" --seconds "$seconds" "$@"
}

# SIZE: how large every ring and log is for entries of this size. This is more than the processor's caches hold.
ring_mib() { if (($1 > 4096)); then echo 256; else echo 64; fi; }

# POLLER SIZE OUTSTANDING BATCH OPTION…
bench_append() {
  run_process "$program" bench append --poller "$1" --size "$2" --inflight "$3" --batch "$4" "${@:5}" \
    --seconds "$seconds" --laps 2 --dir "$home" --samples "$home/samples" --json >"$home/append.json"
  point_of_bench <"$home/append.json"
}
# SIZE OUTSTANDING BATCH OPTION…. The ring is that of `cluster init`.
bench_on_disks() {
  run_process "$program" bench tcp --persistence disk --no-floor --size "$1" --inflight "$2" --batch "$3" \
    "${@:4}" --ring-bytes 256MiB --seconds "$seconds" --dir "$home" --json >"$home/tcp.json"
  jq '.rows[0]' "$home/tcp.json" | point_of_bench
}
# Turns a result of `caisson bench` into that of a load generator.
point_of_bench() {
  jq -c --arg version "$("$program" version --json | jq -r .version)" \
    '{size_bytes, outstanding: .inflight, batch} + (.default_poller // . | {p50_ns, p99_ns, samples, appends_per_s})
      + {version: $version}'
}
point_caisson-default() {
  if [[ -n $disk ]]; then bench_on_disks "$1" "$2" "$3"; else bench_append default "$1" "$2" "$3"; fi
}
point_caisson-plain() { bench_on_disks "$1" "$2" "$3" --plain --no-archive; }
point_caisson() { bench_append inline "$1" "$2" "$3" --ring-bytes "$(ring_mib "$1")MiB" --count-appends 1000; }

start_caisson-client() {
  cluster=$home/cluster  # the caller ends this cluster
  local persistence=${disk:+disk}
  "$program" cluster start --dir "$cluster" --ring-bytes 256MiB --persistence "${persistence:-emulated}" >/dev/null
}
point_caisson-client() { load caisson-client "$@" --config "$cluster/client.toml"; }
start_caisson-map() { start_caisson-client; }
point_caisson-map() { point_caisson-client "$@" --map; }

# The load generator is the leader, so each point has a cluster of its own.
point_libraft() {
  local ports followers=() id
  mapfile -t ports < <(free_ports 3)
  mkdir "$home"/{1,2,3}
  for id in 2 3; do
    start_process "$bin/caisson-load-libraft" --size "$1" --id "$id" --ports "${ports[@]}" --dir "$home/$id"
    followers+=("$started")
  done
  load libraft "$@" --id 1 --ports "${ports[@]}" --dir "$home/1"
  end_processes "${followers[@]}"
  rm -r "$home"/{1,2,3}
}

start_redis() {
  local ports port follows=() attempt
  mapfile -t ports < <(free_ports 3)
  redis_port=${ports[0]}
  for port in "${ports[@]}"; do
    mkdir "$home/$port"
    start_process "$servers/redis-server" --port "$port" --bind 127.0.0.1 --dir "$home/$port" --save '' \
      --appendonly yes --appendfsync always --auto-aof-rewrite-percentage 0 \
      --repl-diskless-sync-delay 0 --repl-backlog-size 256mb \
      --client-output-buffer-limit 'replica 0 0 0' "${follows[@]}"
    follows=(--replicaof 127.0.0.1 "$redis_port")
  done
  for ((attempt = 0; attempt < 200; ++attempt)); do
    if [[ $(redis-cli -p "$redis_port" info replication 2>&1) == *slave0:*state=online*slave1:*state=online* ]]; then
      return
    fi
    sleep 0.1
  done
  fail 'the replicas of Redis did not join within 20 s'
}
point_redis() { load redis "$@" --port "$redis_port"; }

start_etcd() {
  local ports members='' id
  mapfile -t ports < <(free_ports 6)
  etcd_ports=("${ports[@]:0:3}")
  for id in 0 1 2; do members+=,member$id=http://127.0.0.1:${ports[id + 3]}; done
  for id in 0 1 2; do
    start_process "$servers/etcd" --name "member$id" --data-dir "$home/$id" --log-level error \
      --quota-backend-bytes 8589934592 --initial-cluster "${members#,}" \
      --listen-client-urls "http://127.0.0.1:${ports[id]}" --advertise-client-urls "http://127.0.0.1:${ports[id]}" \
      --listen-peer-urls "http://127.0.0.1:${ports[id + 3]}" \
      --initial-advertise-peer-urls "http://127.0.0.1:${ports[id + 3]}"
  done
}
point_etcd() { load etcd "$@" --ports "${etcd_ports[@]}"; }

point_libpmemlog() {
  mkdir "$home/one"
  PMEM_IS_PMEM_FORCE=1 load libpmemlog "$@" --dir "$home/one" --pool-bytes "$(($(ring_mib "$1") << 20))"
  rm -r "$home/one"
}
point_rocksdb() {
  mkdir "$home/one"
  load rocksdb "$@" --dir "$home/one"
  rm -r "$home/one"
}
