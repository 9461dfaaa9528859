#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The data of release c187b79, on disks and in archives, opens whole. Its programs in C++ and Python find all of it
# again, and add to it. README.md says what the data holds.
set -Eeuo pipefail
if grep -q '^CAISSON_SANITIZE:STRING=.' "$CAISSON_BUILD_DIR/CMakeCache.txt"; then
  echo 'skipped: Python without a sanitizer cannot load this library'
  exit 77
fi
if ! pkg-config --exists 'rocksdb >= 7.8'; then
  echo 'skipped, because RocksDB is missing. Install librocksdb-dev'
  exit 77
fi
# shellcheck source=tests/support/patience.bash
source "$CAISSON_SOURCE_DIR/tests/support/patience.bash"
here=$CAISSON_SOURCE_DIR/tests/released/c187b79
work=$(mktemp -d -p /var/tmp)
cd "$work"
processes=()
finish() {
  local status=$?
  trap - ERR
  ((status == 0)) || tail -n 20 ./*.log >&2 || true
  kill "${processes[@]}" 2>/dev/null || true
  wait
  for cluster in F restored; do caisson cluster stop --dir "$cluster" >/dev/null 2>&1 || true; done
  rm -rf "$work"
}
trap finish EXIT
trap 'echo "line $LINENO has failed: $BASH_COMMAND" >&2' ERR

cmake --install "$CAISSON_BUILD_DIR" --prefix prefix >/dev/null
libraries=$(dirname "$(find "$work/prefix" -name libcaisson.a)")
export PATH=$work/prefix/bin:$PATH PKG_CONFIG_PATH=$libraries/pkgconfig LD_LIBRARY_PATH=$libraries PYTHONPATH=$work/modules
read -ra flags < <(pkg-config --cflags --libs caisson caisson-c rocksdb)
c++ -std=c++20 "$here/program.cpp" -o program -lcaisson-rocksdb "${flags[@]}"
"$CAISSON_SOURCE_DIR/python/build" --tree modules --build "$CAISSON_BUILD_DIR"
tar --no-same-owner -xJf "$here/data.tar.xz"

# FIRST LAST READ-OPTION…: the log holds the numbered payloads.
holds() { caisson read "${@:3}" | cmp - <(seq -f %01000.0f "$1" "$2"); }
# DIGEST READ-OPTION…
hashes_to() { [[ $(caisson read --positions "${@:2}" | sha256sum) == "$1"* ]]; }
# KEY FILE
value_of() { sed -n "s/^$1 = \"\(.*\)\"/\1/p" "$2" | sed -n 1p; }
says_ok() { [[ $("$@" | tee /dev/stderr) == ok ]]; }
python() { says_ok /usr/bin/python3 -B "$here/program.py" "$@"; }

echo '== the stored certificates can be read; their keys are not stored, so each cluster gets a new authority'
while read -r certificate; do
  caisson cert show "$certificate" >/dev/null
  rm "$certificate"
done < <(find F I M R -name '*.crt')
make_certificate() { caisson cert make --authority "$@" >/dev/null; }
for cluster in F R; do
  make_certificate "$cluster" --new-authority --cluster "$(value_of uuid "$cluster/replica-1/node.toml")"
  make_certificate "$cluster" --client cli --out "$cluster/client"
  for node in "$cluster"/replica-*; do make_certificate "$cluster" --node "${node##*-}" --out "$node/node"; done
done
make_certificate I/authority --new-authority --cluster "$(value_of uuid I/node-1/node.toml)"
for n in 1 2 3; do make_certificate I/authority --node "$n" --out "I/node-$n/node"; done
make_certificate I/authority --client cli --out I/client/client
make_certificate I/authority --client reader --out M/client/client
make_certificate I/authority --mirror "$(value_of name M/mirror/mirror.toml)" --out M/mirror/mirror
for home in I/node-* I/client M/{client,mirror}; do cp I/authority/authority.crt "$home"; done

echo '== every copy is sound by itself, before a peer could repair it'
for copy in {F,R}/replica-*/{data/logs/*/region,archive/*} I/node-*/data/{logs/*/region,archive/*} M/mirror/archive/*/main; do
  caisson log verify "$copy" >/dev/null
done
caisson backup verify --from B --strict >/dev/null

# CLUSTER
as_written() {
  caisson cluster start --dir "$1" >/dev/null
  patiently caisson status --dir "$1" --strict >/dev/null
  for n in 1 2 3; do hashes_to 28e5a44492b22625 --dir "$1" --replica "$n" --linearizable leader; done
  holds 501 3000 --dir "$1"
  holds 1001 3000 --dir "$1" --since "@$(sed -n 's/^time //p' facts)"
  [[ $(caisson map get --dir "$1" --log map rooms/9) == ada ]]
}
echo '== F and I'
as_written F
of_init=(--config I/client/client.toml)
for n in 1 2; do
  caisson node --config "I/node-$n/node.toml" >"node-$n.log" 2>&1 &
  processes+=($!)
done
hashes_to f727b445417394b6 "${of_init[@]}" --linearizable leader
caisson read "${of_init[@]}" --log recent --linearizable leader >recent
tail -n 400 recent | cmp - <(seq -f %01000.0f 801 1200)
(($(wc -l <recent) < 1200)) # its retention has trimmed it

echo '== the programs'
says_ok ./program check
python check F/client.toml facts
caisson lock --dir F --log locks --wait 30 report -- caisson map put --dir F --log map --if-absent new 1 >/dev/null
caisson backup make --dir F --to next --base B >/dev/null
caisson backup verify --from next --strict >/dev/null
caisson cluster stop --dir F >/dev/null

echo '== the mirror'
caisson mirror run --config M/mirror/mirror.toml >mirror.log 2>&1 &
processes+=($!)
patiently caisson mirror status --config M/client/client.toml --strict
patiently holds 1 1601 --config M/client/client.toml
python mirror M/client/client.toml

echo '== the backup'
caisson restore --from B --dir restored --persistence disk --ring-bytes 4MiB >/dev/null
as_written restored
python check restored/client.toml facts
