# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash disable=SC2154
# Three nodes and a client, each in a network namespace, for the script `faults`. Needs `fabric`, `work` and `caisson`.
# Machine N has 10.78.0.N on the bridge ctl. With DPDK, its entries go through dat0 and the bridge dat. Machine 4 is the
# client's, and machine 5 is spare.
declare -A nodes=()
client_file=$work/client/client.toml

wire() {
  mount -t tmpfs none /run
  local network n
  for network in ctl dat; do ip link add "$network" up type bridge; done
  for n in 1 2 3 4 5; do
    ip netns add "m$n"
    for network in ctl dat; do
      ip link add "$network-$n" up master "$network" type veth peer name "${network}0" netns "m$n"
      ip -n "m$n" link set "${network}0" up
    done
    ip -n "m$n" address add "10.78.0.$n/24" dev ctl0
  done
}

write_files() {
  local more=()
  [[ $fabric == tcp ]] || more=(--persistence emulated --dpdk-ports 'net_af_packet0,iface=dat0'
    --fabric-addresses '10.78.1.1/24,10.78.1.2/24,10.78.1.3/24')
  "$caisson" cluster init --dir "$work" --fabric "$fabric" --ring-bytes 4MiB --archive archive "${more[@]}" 10.78.0.{1,2,3} >/dev/null
  for n in 1 2 3; do
    # The times of failure detection are those of TCP, because the nodes share two cores with other tests.
    sed -i -e 's/^\[dpdk\]/&\nhuge_pages = false/' -e 's/^archive = .*/&\narchive_segment_bytes = "1 MiB"\nretention_bytes = "8 MiB"/' \
      -e 's/^suspect_after_us.*/suspect_after_us = 500000/' -e 's/^round_trip_us.*/round_trip_us = 5000/' \
      -e 's/^link_hint_us = 5000/link_hint_us = 400000/' "$work/node-$n/node.toml"
    mkdir "$work/node-$n/archive"
    small_disk "$work/node-$n/archive"
  done
}

# DIRECTORY. A log on disks takes no archive in memory, and only root has loop devices.
small_disk() {
  if [[ $fabric != tcp ]]; then
    mount -t tmpfs -o size=64m none "$1"
  elif ! { mkfs.ext4 -q -m 0 "$1.image" 64m && mount -o loop "$1.image" "$1"; } >/dev/null 2>&1; then
    mount --bind "$1" "$1"
  fi
}

# MACHINE [OPTION…]
start() {
  nsenter --net="/run/netns/m$1" "$caisson" node --config "$work/node-$1/node.toml" "${@:2}" >>"$work/log-$1" 2>&1 &
  nodes[$1]=$!
}
# MACHINE
stop() {
  kill -9 "${nodes[$1]}" 2>/dev/null || true
  wait "${nodes[$1]}" 2>/dev/null || true
  unset "nodes[$1]"
}
client() { nsenter --net=/run/netns/m4 "$caisson" "$@" --config "$client_file"; }

# MACHINE ctl|dat to|from [CONDITION…]: the bridge drops these frames, until `mend`.
drop() {
  local side=iifname
  [[ $3 == from ]] || side=oifname
  nft add table bridge faults
  nft add chain bridge faults forward '{ type filter hook forward priority 0; }'
  nft add rule bridge faults forward "$side" "$2-$1" "${@:4}" drop
}
mend() { nft delete table bridge faults; }
