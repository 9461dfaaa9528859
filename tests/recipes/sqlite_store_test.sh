#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The store of examples/sqlite on a cluster of `cluster init`: with kills, a resize, a backup and its restore.
set -Eeuo pipefail
# shellcheck source=tests/support/patience.bash
source "$CAISSON_SOURCE_DIR/tests/support/patience.bash"
work=$(mktemp -d -p /var/tmp)
processes=()
clean_up() {
  (($? == 0)) || tail -n 8 "$work"/errors-*
  kill -9 "${processes[@]}" 2>/dev/null || true
  wait 2>/dev/null
  rm -rf "$work"
}
trap clean_up EXIT
trap 'echo "line $LINENO has failed: $BASH_COMMAND" >&2' ERR
cd "$work"
caisson() { "$CAISSON_PROGRAM" "$@"; }
client=(--config demo/client/client.toml)

init() {
  local port=$((20000 + RANDOM % 10000))
  caisson cluster init --dir demo --ring-bytes "$1" --data data --archive archive \
    127.0.0.1:{$port,$((port + 1)),$((port + 2))} --spares 127.0.0.1:$((port + 3)) >/dev/null
}
# REPLICA [COMMAND…]: starts the store, under that command.
start() {
  "${@:2}" "$CAISSON_BUILD_DIR/examples/sqlite/sqlite-store" "demo/node-$1/node.toml" <>"in-$1" 1<>"out-$1" 2>>"errors-$1" &
  processes[$1]=$!
}
stop() {
  kill -9 "${processes[$1]}"
  wait "${processes[$1]}" 2>/dev/null || true
}
# REPLICA LINE ANSWER
answers() {
  local said
  echo "$2" >"in-$1"
  read -r -t 30 said <>"out-$1" || said='nothing'
  [[ $said == "$3" ]] || { echo "replica $1 answers '$2' with $said, and not with $3" >&2 && false; }
}
# WORDS ARGUMENT…: caisson fails, and says these words.
refuses() { ! timeout 60 "$CAISSON_PROGRAM" "${@:2}" >refusal 2>&1 && grep -q "$1" refusal; }
is_green() { caisson status "${client[@]}" --json | jq -e '.health.level == "green"' >/dev/null; }
is_trimmed() { ! caisson read "${client[@]}" --from 2 --count 1 >/dev/null; }
fill() { for key in {1..100}; do printf 'put %s %020000d\n' "$key" 0; done | caisson append "${client[@]}" >/dev/null; }

(($(wc -l <"$CAISSON_SOURCE_DIR/examples/sqlite/store.cpp") <= 150))
init 1MiB
mkfifo {in,out}-{1,2,3,4}
for i in 1 2 3; do caisson node --config "demo/node-$i/node.toml" --create --no-start >/dev/null; done
start 1 strace -D -f -y --seccomp-bpf -o calls -e 'trace=fsync,fdatasync,/rename'
start 2
start 3
patiently is_green
refuses 'holds a store' map put key value --log main "${client[@]}"
answers 1 'put greeting hello world' 'hello world'
answers 2 $'get greeting\r' 'hello world'
answers 3 'add tea 2' 2

echo '== a snapshot is durable before its listing names it'
fill
patiently is_trimmed
stop 1
order=$(grep -oP 'sync\(\d+<[^>]*snapshot/main\K[^>]*>|rename\w*\([^)]*snapshot/main/checkpoint\K\.new' calls | xargs)
[[ $order == *'/saving/pairs.db> /files> /checkpoint.new> .new >'* ]]

refuses 'holds a store' node --config demo/node-1/node.toml

echo '== a replica has lost its snapshot'
answers 2 'add tea 1' 3
rm -r demo/node-1/data/snapshot
start 1
patiently is_green
answers 1 'add tea 1' 4

echo '== a larger ring'
"$CAISSON_PROGRAM" node --config demo/node-4/node.toml --create >errors-4 2>&1 &
processes[4]=$!
patiently grep -q ready errors-4
refuses 'does not run' member add --replica 4 "${client[@]}"
caisson log resize main --ring-bytes 2MiB --reopen "${client[@]}"
patiently is_green
fill
for i in 1 2 3; do answers "$i" 'add tea 1' $((4 + i)); done

echo '== a backup includes the snapshot'
patiently caisson backup make --config demo/node-3/node.toml --to backup
answers 1 'add tea 1' 8
for i in 1 2 3 4; do stop "$i"; done
rm -r demo
init 2MiB
for i in 1 2 3; do
  caisson restore --config "demo/node-$i/node.toml" --from backup
  start "$i"
done
patiently is_green
answers 2 'get greeting' 'hello world'
answers 1 'add tea 10' 17

echo '== a voter is replaced only by one with a state'
caisson node --config demo/node-4/node.toml --create --no-start
mkdir -p demo/node-4/data/pairs.db/obstacle
start 4
patiently refuses 'load() has thrown' member replace --replica 3 --by 4 --timeout 3 "${client[@]}"
answers 3 'add tea 1' 18
rm -r demo/node-4/data/pairs.db
caisson member replace --replica 3 --by 4 "${client[@]}"
answers 4 'add tea 1' 19

echo '== a voter that was given up returns without its snapshot of lost entries'
for i in 1 2 3 4; do stop "$i"; done
rm -r demo
init 4MiB
for i in 1 2 3; do
  caisson node --config "demo/node-$i/node.toml" --create --no-start >/dev/null
  start "$i"
done
patiently is_green
answers 3 'add tea 1' 1
# A follower applies what the others have committed, perhaps before its own disk has it.
has_persisted() { caisson status "${client[@]}" --replica 3 --json | jq -e '.replicas[0].logs[0].marks | .persisted >= .delivered' >/dev/null; }
patiently has_persisted
stop 3
fill
has_snapshot() { caisson status "${client[@]}" --replica "$1" --json | jq -e '.replicas[0].logs[0].marks.applied > 20' >/dev/null; }
patiently has_snapshot 1
patiently has_snapshot 2
stop 1
stop 2
caisson member recover --config demo/node-3/node.toml --i-accept-loss >advice
grep -q 'start your program with .*node-3/node.toml$' advice
start 3
answers 3 'add tea 1' 2
caisson member readmit --config demo/node-1/node.toml >advice
grep -q 'start your program with .*node-1/node.toml$' advice
compgen -G 'demo/node-1/data/snapshot/main.through-*/checkpoint'
start 1
patiently caisson member add --replica 1 "${client[@]}"
answers 1 'add tea 1' 3
refuses 'holds a store' node --config demo/node-2/node.toml --readmit
compgen -G 'demo/node-2/data/snapshot/main.through-*/checkpoint'
start 2
patiently caisson member add --replica 2 "${client[@]}"
answers 2 'add tea 1' 4

echo '== a further node is told to run the store'
caisson member init --dir demo 127.0.0.1:19999 >advice
grep -q -e '--create --join --no-start$' advice
grep -q 'start your program' advice
