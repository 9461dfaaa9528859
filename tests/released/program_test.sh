#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The program of release 9bd5b93 finds its map, its names and its RocksDB again, in the stored data and in restores.
set -euo pipefail
if ! pkg-config --exists 'rocksdb >= 7.8'; then
  echo 'skipped, because RocksDB is missing. Install librocksdb-dev'
  exit 77
fi
work=$(mktemp -d -p /dev/shm)
caisson=$CAISSON_PROGRAM released=$CAISSON_SOURCE_DIR/tests/released
trap '"$caisson" cluster stop --dir "$work/F" >/dev/null 2>&1 || true; rm -rf "$work"' EXIT
cmake --install "$CAISSON_BUILD_DIR" --prefix "$work/prefix" >"$work/install.log"
cache() { sed -n "s/^$1:[A-Z]*=//p" "$CAISSON_BUILD_DIR/CMakeCache.txt"; }
sanitizer=$(cache CAISSON_SANITIZE)
PKG_CONFIG_PATH=$(dirname "$(find "$work/prefix" -name caisson.pc)")
export PKG_CONFIG_PATH
read -ra flags <<<"${sanitizer:+-fsanitize=$sanitizer} $(pkg-config --cflags --libs caisson rocksdb)"
"$(cache CMAKE_CXX_COMPILER)" -std=c++20 "$released/9bd5b93/program.cpp" -o "$work/program" -lcaisson-rocksdb "${flags[@]}"

check() {
  local said
  if ! said=$(./program check .) || [[ $said != ok ]]; then
    echo "the program of release 9bd5b93 says: $said" >&2
    exit 1
  fi
}

cd "$work"
tar -xJf "$released/9bd5b93/data.tar.xz"
# The certificates end a year after the release was made.
for cluster in F R; do "$caisson" cert renew --dir "$cluster" >/dev/null; done
# The RocksDB as that release has stored it is backed up, too. Replica 1 lacks only the start of the last term.
"$caisson" backup make --dir R --replica 1 --rocksdb R/rocksdb-1 --to backup-of-R >/dev/null
"$caisson" cluster start --dir F >/dev/null
check
"$caisson" cluster stop --dir F >/dev/null
rm -r F R
"$caisson" restore --from B --dir F >/dev/null
"$caisson" restore --from backup-of-R --dir R >/dev/null
"$caisson" cluster start --dir F >/dev/null
check
