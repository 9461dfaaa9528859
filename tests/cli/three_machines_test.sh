#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Runs the README's lines for three machines in four network namespaces, each of which sees only its own files.
# The lead leaves a machine that is cut off, a name may move to another address, and entries survive the death of all nodes.
set -euo pipefail
if [[ ${1:-} != --inside ]]; then
  namespace=(unshare --net --mount)
  ((EUID == 0)) || namespace+=(--map-root-user)
  "${namespace[@]}" true || { echo 'skipped: cannot make a network namespace' >&2; exit 77; }
  exec "${namespace[@]}" bash "$0" --inside
fi

mapfile -t readme < <(sed -n '/^On \[three ordinary machines\]/,/^```$/{/^caisson\|^echo/{s/ *#.*//; p}}' "$CAISSON_SOURCE_DIR/README.md")
((${#readme[@]} == 3)) || { echo "the README has ${#readme[@]} lines for three machines, and not 3" >&2; exit 1; }
PATH=$(dirname "$CAISSON_PROGRAM"):$PATH

work=$(mktemp -d -p /var/tmp)
declare -A nodes=()
kill_nodes() {
  for pid in "${nodes[@]}"; do kill -9 "$pid" 2>/dev/null || true; done
  wait 2>/dev/null
}
trap 'kill_nodes; rm -rf "$work"' EXIT
cd "$work"

# ADDRESS-OF-GAMMA: as Debian's installer does, each machine has its own name on loopback.
write_hosts() {
  for n in 1 2 3 4; do
    printf '10.78.0.1 alpha\n10.78.0.2 beta\n%s gamma\n' "$1" | sed "${n}s/^[0-9.]*/127.0.1.1/" >"m$n/hosts"
  done
}
mount -t tmpfs none /run
ip link add switch up type bridge
for n in 1 2 3 4; do
  ip netns add "m$n"
  ip link add "port$n" up master switch type veth peer name eth0 netns "m$n"
  ip -n "m$n" address add "10.78.0.$n/24" dev eth0
  ip -n "m$n" link set eth0 up
  mkdir "m$n"
done
write_hosts 10.78.0.3

# MACHINE LINE: this shell becomes that line. The machine's directory hides all others.
become() {
  exec nsenter --net="/run/netns/m$1" unshare --mount \
    bash -c "mount --bind m$1/hosts /etc/hosts && mount --bind m$1 '$work' && cd '$work' && $2"
}
on() { (become "$@"); }
# MACHINE LINE
start() {
  become "$1" "exec ${2//node-1/node-$1}" &
  nodes[$1]=$!
}
client() { on 4 "caisson $* --config demo/client/client.toml"; }
# shellcheck source=tests/support/patience.bash
source "$CAISSON_SOURCE_DIR/tests/support/patience.bash"
leader() { client status --json 2>/dev/null | jq -e --argjson not "${1:-0}" '.logs[0].leader | values | select(. != $not)'; }
# TEXT COMMAND…
says() { [[ $("${@:2}" 2>&1) == *"$1"* ]]; }

on 4 "${readme[0]}"
for n in 1 2 3; do mv "m4/demo/node-$n" "m$n"; done

echo '== a founder is missing'
for n in 1 2; do start "$n" "${readme[1]}"; done
patiently says 'needs all founding replicas' client status
says 'needs all founding replicas' client tail --timeout 0.2
start 3 "${readme[1]}"
on 4 "${readme[2]}"
first=$(patiently leader)
seq 1 1000 | client append

echo "== replica $first leads, and is cut off from its peers, but not from the client"
ip -n "m$first" route add blackhole 10.78.0.0/30
seq 1001 2000 | client append --timeout 8
patiently leader "$first"
ip -n "m$first" route delete blackhole 10.78.0.0/30

echo '== gamma gets another address, and is then needed for a majority'
ip -n m3 address flush dev eth0
ip -n m3 address add 10.78.0.33/24 dev eth0
write_hosts 10.78.0.33
kill -9 "${nodes[1]}"
seq 2001 3000 | client append --timeout 60

echo '== all nodes die'
kill_nodes
for n in 1 2 3; do start "$n" "${readme[1]% --create}"; done
patiently leader
client read | cmp - <(echo hello && seq 1 3000)
