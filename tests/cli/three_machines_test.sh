#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# `cluster init` leads to a first append in four network namespaces, each with its own directory.
# The lead leaves a machine that is cut off, and entries survive the death of all nodes.
set -euo pipefail
if [[ ${1:-} != --inside ]]; then
  namespace=(unshare --net --mount)
  ((EUID == 0)) || namespace+=(--map-root-user)
  "${namespace[@]}" true || { echo 'skipped: cannot make a network namespace' >&2; exit 77; }
  exec "${namespace[@]}" bash "$0" --inside
fi

work=$(mktemp -d -p /var/tmp)
declare -A nodes=()
kill_nodes() {
  for pid in "${nodes[@]}"; do kill -9 "$pid" 2>/dev/null || true; done
  wait 2>/dev/null
}
trap 'kill_nodes; rm -rf "$work"' EXIT
cd "$work"

mount -t tmpfs none /run
ip link add switch up type bridge
for n in 1 2 3 4; do
  ip netns add "m$n"
  ip link add "port$n" up master switch type veth peer name eth0 netns "m$n"
  ip -n "m$n" address add "10.78.0.$n/24" dev eth0
  ip -n "m$n" link set eth0 up
  mkdir "m$n"
done

start() {
  (cd "m$1" && exec nsenter --net="/run/netns/m$1" "$CAISSON_PROGRAM" node --config "node-$1/node.toml" "${@:2}") &
  nodes[$1]=$!
}
client() { (cd m4 && nsenter --net=/run/netns/m4 "$CAISSON_PROGRAM" "$@" --config client/client.toml); }
# COMMAND…: repeats it until it succeeds, for a minute at most.
soon() {
  local end=$((SECONDS + 60))
  until "$@"; do
    ((SECONDS < end)) || return 1
    sleep 0.2
  done
}
leader() { client status --json 2>/dev/null | jq -e --argjson not "${1:-0}" '.logs[0].leader | values | select(. != $not)'; }

"$CAISSON_PROGRAM" cluster init --dir made --ring-bytes 8MiB 10.78.0.1 10.78.0.2 10.78.0.3
for n in 1 2 3; do mv "made/node-$n" "m$n"; done
mv made/client m4
rm -r made
for n in 1 2 3; do start "$n" --create; done
first=$(soon leader)
seq 1 1000 | client append

echo "== replica $first leads, and is cut off"
ip link set "port$first" nomaster
soon leader "$first"
seq 1001 2000 | client append
ip link set "port$first" master switch

echo '== all nodes die'
kill_nodes
for n in 1 2 3; do start "$n"; done
soon leader
client read | cmp - <(seq 1 2000)
