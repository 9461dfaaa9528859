#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The data of release fe34d883 opens whole, with its catalogue, the snapshots of its store, and its backups. Its program,
# which has the samples of its manual, compiles unchanged and runs. README.md says what the data holds.
set -Eeuo pipefail
# shellcheck source=tests/support/patience.bash
source "$CAISSON_SOURCE_DIR/tests/support/patience.bash"
here=$CAISSON_SOURCE_DIR/tests/released/fe34d883
work=$(realpath "$(mktemp -d -p /var/tmp)")
cd "$work"
processes=()
stop_processes() {
  kill "${processes[@]}" 2>/dev/null || true
  wait
  processes=()
}
finish() {
  local status=$?
  trap - ERR
  ((status == 0)) || tail -n 20 ./*.log >&2 || true
  stop_processes
  for cluster in E restored try; do "$CAISSON_PROGRAM" cluster stop --dir "$cluster" >/dev/null 2>&1 || true; done
  rm -rf "$work"
}
trap finish EXIT
trap 'echo "line $LINENO has failed: $BASH_COMMAND" >&2' ERR

cmake --install "$CAISSON_BUILD_DIR" --prefix prefix >/dev/null
cache() { sed -n "s/^$1:[A-Z]*=//p" "$CAISSON_BUILD_DIR/CMakeCache.txt"; }
sanitizer=$(cache CAISSON_SANITIZE)
libraries=$(dirname "$(find "$work/prefix" -name libcaisson.a)")
export PATH=$work/prefix/bin:$PATH PKG_CONFIG_PATH=$libraries/pkgconfig LD_LIBRARY_PATH=$libraries
read -ra flags <<<"${sanitizer:+-fsanitize=$sanitizer} $(pkg-config --cflags --libs caisson caisson-c)"
"$(cache CMAKE_CXX_COMPILER)" -std=c++23 "$here/program.cpp" -o program "${flags[@]}"
tar --no-same-owner -xJf "$here/data.tar.xz"
sed -i "s|^WORK/|$work/|" S/node-*/data/snapshot/main.path

# FIRST LAST
payloads() { seq -f %01000.0f "$1" "$2"; }
# FIRST LAST READ-OPTION…: the log holds these payloads.
holds() { caisson read --linearizable leader "${@:3}" | cmp - <(payloads "$1" "$2"); }
# DIGEST READ-OPTION…
hashes_to() { [[ $(caisson read --positions --linearizable leader "${@:2}" | sha256sum) == "$1"* ]]; }
# CODE COMMAND…
ends_with() {
  local code=0
  "${@:2}" 2>refusal.log || code=$?
  ((code == $1))
}
# KEY FILE
value_of() { sed -n "s/^$1 = \"\(.*\)\"/\1/p" "$2" | sed -n 1p; }
# FILTER OPTION…
logs_of() { caisson log list "${@:2}" --json | jq -c "$1"; }
make_certificate() { caisson cert make --authority "$@" >/dev/null; }

echo '== the stored certificates can be read; their keys are not stored, so each cluster gets a new authority'
while read -r certificate; do
  caisson cert show "$certificate" >/dev/null
  rm "$certificate"
done < <(find E I S -name '*.crt')
make_certificate E --new-authority --cluster "$(value_of uuid E/replica-1/node.toml)"
make_certificate E --client cli --out E/client
for n in 1 2 3; do make_certificate E --node "$n" --out "E/replica-$n/node"; done
for cluster in I S; do
  make_certificate "$cluster/authority" --new-authority --cluster "$(value_of uuid "$cluster/node-1/node.toml")"
  make_certificate "$cluster/authority" --client cli --out "$cluster/client/client"
  for node in "$cluster"/node-*; do make_certificate "$cluster/authority" --node "${node##*-}" --out "$node/node"; done
  for home in "$cluster"/{node-*,client}; do cp "$cluster/authority/authority.crt" "$home"; done
done

echo '== every copy is sound by itself, before a peer could repair it'
for copy in {E/replica,S/node}-{1,2,3}/data/logs/main/region S/node-{1,2,3}/data/archive/main \
  I/node-{1,2,3,4}/data/{logs/{main,orders,settings,recent}/region,archive/{main,orders.1001,settings.1002,recent.1003}} \
  I/node-{1,2,4}/data/logs/local/region I/node-{1,2,3}/data/{removed/parked.1004/region,archive/parked.1004}; do
  caisson log verify "$copy" >/dev/null
done
for backup in B T; do caisson backup verify --from "$backup" --strict >/dev/null; done
# A backup verifies the snapshot that it copies.
for n in 1 2 3; do caisson backup make --config "S/node-$n/node.toml" --allow-stale --to "backup-of-S-$n" &>/dev/null; done

echo '== E stays in shared memory and emulated, whatever new clusters get'
caisson cluster start --dir E >/dev/null
caisson status --dir E --json | jq -e '.fabric == "shm" and .persistence == "emulated"' >/dev/null
for n in 1 2 3; do hashes_to b784ba46a67472ea --dir E --replica "$n"; done
payloads 1 210 | caisson append --dir E --stream 7 --resume >/dev/null
[[ $(./program hello E/client.toml) == 'ok at position '* ]]
caisson cluster stop --dir E >/dev/null
# The sample appends only at a replica that leads as it starts, and it reads only until the log is silent for 2 s.
first_sample_prints_the_log() {
  local n
  for n in 1 2 3; do ./program first "E/replica-$n/node.toml" >"first-$n" & done
  wait
  for n in 1 2 3; do cmp "first-$n" <(payloads 1 210 && echo hello && echo hello) || return; done
}
patiently first_sample_prints_the_log

# AUTHORITY CLIENT-FILE REPLICA…: checks what I and a restore of B have in common, and adds to it.
as_written() {
  local n name cli=(--config "$2")
  patiently caisson status "${cli[@]}" --strict >/dev/null
  diff <(caisson access list "${cli[@]}" --json |
    jq -c '.administrators, .refused, (.logs[] | [.name, .readers, .appenders, .operators])') - <<'END'
["ada","cli"]
["client:former","key:a7ba8d8aa480989467943011209843907621578eb4120e84166da3220620e62a"]
["main",["audit","former"],[],[]]
["orders",[],["shop"],[]]
["settings",[],[],["desk"]]
["recent",[],[],[]]
["local",[],[],[]]
END
  [[ $(caisson member list "${cli[@]}" --log orders --json |
    jq '.logs[].members[] | select(.part == "voter").replica' | xargs) == "${*:3}" ]]
  for n in "${@:3}"; do
    hashes_to acbf6cae327e604c "${cli[@]}" --log main --replica "$n"
    hashes_to 7c9b51431f03e246 "${cli[@]}" --log orders --replica "$n"
    caisson read "${cli[@]}" --log recent --replica "$n" --linearizable leader >recent
    tail -n 400 recent | cmp - <(payloads 801 1200)
    (($(wc -l <recent) < 1200)) # its retention has trimmed it
  done
  hashes_to ff9df2b64ae066d6 "${cli[@]}" --log local
  holds 1 1500 "${cli[@]}" # without --log
  [[ $(caisson map list "${cli[@]}" --log settings) == $'rooms/7\tguest 7\nrooms/9\tguest 9' ]]
  [[ $(./program named "$2") == '1533 repeat' ]]
  ends_with 8 caisson read "${cli[@]}" --log gone
  ends_with 8 caisson read "${cli[@]}" --log parked

  for name in shop audit desk former; do
    rm -rf "as-$name"
    install -D -t "as-$name" "$2" "$1/authority.crt"
    make_certificate "$1" --client "$name" --out "as-$name/client"
  done
  holds 1 1500 --config as-audit/client.toml --log main
  ends_with 12 caisson append --config as-audit/client.toml --log main <<<refused
  ends_with 12 caisson read --config as-shop/client.toml --log orders
  ends_with 12 caisson read --config as-former/client.toml --log main # it has the right, but is refused by name

  payloads 1 2700 | caisson append "${cli[@]}" --stream 7 --resume >/dev/null # more than the ring of I holds
  holds 1 2700 "${cli[@]}"
  payloads 1502 1600 | caisson append --config as-shop/client.toml --log orders >/dev/null
  holds 1 1600 "${cli[@]}" --log orders
  payloads 101 110 | caisson append "${cli[@]}" --log local >/dev/null
  holds 1 110 "${cli[@]}" --log local
  caisson map put --config as-desk/client.toml --log settings --if-absent rooms/8 ada >/dev/null
}

echo '== I has its catalogue'
of_init=(--config I/client/client.toml)
run_node() {
  caisson node --config "I/node-$1/node.toml" >"node-$1.log" 2>&1 &
  processes+=($!)
}
for n in 1 2 3; do run_node "$n"; done
patiently logs_of . "${of_init[@]}" >/dev/null
diff <(logs_of '(.nodes[] | [.id, .part]),
  (.logs[] | [.name, .id, .phase, .ring_bytes, .quorum, .retention_bytes, .retention_age_ms, .archive, .nodes])' "${of_init[@]}") - <<'END'
[1,"voter"]
[2,"voter"]
[3,"voter"]
[4,"voter"]
["main",1,"ready",1048576,"majority",null,null,true,[1,2,3,4]]
["orders",1001,"ready",2097152,"majority",null,315360000000,true,[1,2,3,4]]
["settings",1002,"ready",1048576,"majority",null,null,true,[1,2,3,4]]
["recent",1003,"ready",1048576,"majority",524288,null,true,[1,2,3,4]]
["parked",1004,"removed",1048576,"majority",null,null,true,[1,2,3,4]]
["local",1006,"ready",1048576,"all",null,null,false,[1,2,4]]
END
# Only the catalogue has the address and the key of node 4. So that address is taken, and another key is refused.
ends_with 9 caisson member init --dir I 127.0.0.1:27724
ends_with 12 caisson read --config I/node-4/node.toml
# Node 4 gets a new key and a new port as the runbook says, and keeps its data and its vote.
sed -i 's/\b27724\b/27725/' I/node-4/node.toml
mkdir admin
cp -r I/authority I/client admin
patiently caisson member init --dir admin 127.0.0.1:27725 --replaces 4 --like I/node-4/node.toml >/dev/null
cp admin/node-4/node.{crt,key} I/node-4
run_node 4
as_written I/authority I/client/client.toml 1 2 3 4
./program logs I/client/client.toml
caisson log restore "${of_init[@]}" parked >/dev/null
holds 1 100 --config as-audit/client.toml --log parked
payloads 101 110 | caisson append "${of_init[@]}" --log parked >/dev/null
patiently caisson status "${of_init[@]}" --strict >/dev/null
caisson backup make --config I/node-1/node.toml --to next --base B >/dev/null
caisson backup verify --from next --strict >/dev/null
stop_processes

echo '== the backup of I'
caisson restore --from B --dir restored --persistence disk --ring-bytes 2MiB >/dev/null
caisson cluster start --dir restored >/dev/null
diff <(logs_of '.logs[] | [.name, .quorum, .retention_bytes, .retention_age_ms]' --dir restored) - <<'END'
["main","majority",null,null]
["orders","majority",null,315360000000]
["settings","majority",null,null]
["recent","majority",524288,null]
["local","all",null,null]
END
as_written restored restored/client.toml 1 2 3
caisson cluster stop --dir restored >/dev/null

# DIRECTORY ADDRESS…
init_on_loopback() {
  caisson cluster init --ring-bytes 1MiB --dir "$@" >/dev/null
  sed -i 's/^listen_host = .*/listen_host = "127.0.0.1"/' "$1"/node-*/node.toml
}
echo '== the store, and a restore of its backup'
ends_with 21 timeout 30 caisson node --config S/node-1/node.toml
./program store-check S 2>store.log
init_on_loopback U 127.0.0.1:2773{1,2,3}
for n in 1 2 3; do caisson restore --from T --config "U/node-$n/node.toml" >/dev/null; done
./program store-check U 2>store.log

echo '== the samples that need a cluster of their own'
init_on_loopback one 127.0.0.1:27731
caisson node --config one/node-1/node.toml --create --no-start >/dev/null
[[ $(printf '%s\n' next next show | ./program counter one/node-1/node.toml | xargs) == '1 2 2' ]]
[[ $(printf '%s\n' next show | ./program counter one/node-1/node.toml | xargs) == '3 3' ]]
caisson cluster start --dir try --spares 1 --persistence disk --ring-bytes 1MiB >/dev/null
caisson cluster kill --dir try --replica 1 --signal TERM >/dev/null
./program whole try/replica-1/node.toml >whole.log 2>&1 &
processes=($!)
# The sample waits for the lead, and ends once it has given the lead away.
while kill -0 "${processes[0]}" 2>/dev/null; do
  caisson leader transfer --dir try --to 1 --timeout 2 >/dev/null 2>&1 || true
  sleep 0.2
done
wait "${processes[0]}"
grep -E '^the log holds [0-9]+ entries$' whole.log
