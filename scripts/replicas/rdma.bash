# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash disable=SC2034,SC2154
# For scripts/quickstart --rdma: three virtual machines with SoftRoCE, and a ring on an emulated NVDIMM of each. They
# have this machine's files, so they run the program that is built or installed here.
where='three virtual machines with SoftRoCE and NVDIMMs'
# A ring is a power of two, and shares an NVDIMM of 256 MiB with the rest of its region.
default_lines=100000 ring_bytes_max=$((128 << 20)) patience_s=300 pause_s=0.5
export PATH=$PATH:/usr/sbin:/sbin CAISSON_GUEST_OWN=1

[[ $(id -u) -eq 0 ]] || refuse "--rdma needs root, to install QEMU, and to give the machines a network of their own.
It downloads about 200 MB once, and takes 3 GiB of memory. It needs no KVM and no RDMA adapter. Run:
  sudo scripts/quickstart --rdma${file:+ ${file@Q}}"

apart=(unshare --mount --pid --fork --kill-child --mount-proc)
said=$("${apart[@]}" unshare --net true 2>&1) && [[ -c /dev/net/tun ]] ||
  refuse "--rdma needs namespaces and /dev/net/tun, which this system denies${said:+ ($said)}.
A container needs --privileged for that."

# The script starts again, as the first process of namespaces of its own. However it ends, the kernel then ends the
# machines, and removes their network and their files.
start_again_apart() {
  progress 'installing QEMU, and fetching a kernel for the machines (once) …'
  scripts/guest/own machines
  CAISSON_QUICKSTART_APART=1 CAISSON_INSTALLED=$caisson \
    setpriv --pdeathsig KILL "${apart[@]}" scripts/quickstart --rdma ${file:+"$file"} &
  namespaces=$!
  wait "$namespaces"
  namespaces=''
  exit
}

prepare() {
  local private
  [[ $$ -eq 1 && -n ${CAISSON_QUICKSTART_APART:-} ]] || start_again_apart
  for private in /run/netns build-guest/{machines,out}; do
    mkdir -p "$private"
    mount -t tmpfs none "$private"
  done
  work=$PWD/build-guest/out/quickstart
  mkdir "$work"
}

machines() { scripts/guest/machines "$@"; }

# With in_place=1 the command takes the place of this shell, so that a signal reaches it.
client() { ${in_place:+exec} nsenter --net=/run/netns/caisson-guests "$caisson" "$@" --config "$work/cluster/client/client.toml"; }

# MACHINE [OPTION]
start_node() {
  local home=/out/quickstart/cluster/node-$1
  # shellcheck disable=SC2016
  machines "do" "$1" sh -c 'setsid "$@" >>"$0/log" 2>&1 &' "$home" "/build/${caisson##*/}" node --config "$home/node.toml" "${@:2}"
}

# WORDS: waits until all three replicas are sound.
await_green() {
  local started=$SECONDS
  until client status --strict >"$work/log" 2>&1; do
    machines expect 1 2 3
    ((SECONDS < started + patience_s)) || die "$1 failed: $(cat "$work/log"; tail -n 15 "$work"/cluster/node-*/log)"
    progress "$1: $((SECONDS - started)) s …"
    sleep "$pause_s"
  done
}

start_replicas() {
  local n
  export CAISSON_GUEST_BUILD=${caisson%/*}
  "$caisson" cluster init --dir "$work/cluster" --fabric verbs --persistence real --no-archive --ring-bytes "$ring_bytes" \
    --fabric-addresses 10.77.0.1,10.77.0.2,10.77.0.3 10.77.0.{1,2,3} >"$work/log" 2>&1 ||
    die "the files of the cluster were not made: $(cat "$work/log")"
  # Emulated machines wait for the cores of this one, so a silence has to last longer before it counts.
  sed -i -e 's|^ring_bytes = .*|&\ndevice = "/dev/dax0.0"|' -e 's/^suspect_after_us = .*/suspect_after_us = 3000000/' \
    -e 's/^link_hint_us = .*/link_hint_us = 2000000/' -e 's/^round_trip_us = .*/round_trip_us = 50000/' \
    "$work"/cluster/node-*/node.toml
  progress 'booting three machines …'
  machines up 3 9000
  for n in 1 2 3; do start_node "$n" --create; done
  await_green 'starting three replicas'
}

kill_leader() {
  local until=$((SECONDS + patience_s))
  until leader=$(client status --json 2>"$work/log" | jq -e '.logs[0].leader'); do
    ((SECONDS < until)) || die "no replica leads: $(cat "$work/log")"
    sleep "$pause_s"
  done
  machines expect 1 2 3
  machines off "$leader"
  how='its machine lost its power'
}

bring_back() {
  machines on "$leader"
  start_node "$leader"
  await_green "waiting for replica $leader to catch up"
}

# unshare ignores every other signal.
stop_replicas() {
  [[ -z ${namespaces:-} ]] || { kill -KILL "$namespaces" && wait "$namespaces"; } 2>/dev/null || true
}

# The nodes themselves have to say that the entries came by RDMA, and lie in persistent memory.
show_the_rest() {
  local way
  way=$(client status --json 2>"$work/log" |
    jq -er '[.replicas[] | [.node.fabric, .node.persistence, .logs[0].persists_by]] | unique |
      select(length == 1)[0] | select(.[0:2] == ["verbs", "real"])[2]') ||
    die "not every replica has RDMA and persistent memory: $(client status 2>&1)"
  found 'written' "by one-sided RDMA writes into /dev/dax0.0 of each machine; persistent by $way"
  client status
}
