#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# C programs that were compiled and linked against earlier releases run with this tree's libraries. The programs, the
# headers and the version script are those of the release. Each program calls every function of its header.
set -euo pipefail
if grep -q '^CAISSON_SANITIZE:STRING=.' "$CAISSON_BUILD_DIR/CMakeCache.txt"; then
  echo 'skipped: programs without a sanitizer cannot load this library'
  exit 77
fi
work=$(mktemp -d)
trap '"$CAISSON_PROGRAM" cluster stop --dir "$work/D" >/dev/null 2>&1 || true; rm -rf "$work"' EXIT
cd "$work"
export LD_LIBRARY_PATH=$CAISSON_BUILD_DIR/lib

# RELEASE SOURCE HEADER LIBRARY: makes ./program.
link() {
  local release=$CAISSON_SOURCE_DIR/tests/released/$1
  functions() { grep -hoE '\bcaisson_[a-z_]+\(' "$@" | tr -d '(' | sort -u; }
  # A linker takes only the soname, the symbols and their versions from a library, so empty functions stand in for it.
  functions "$release"/caisson/*.h | sed 's/.*/void &(void) {}/' |
    cc -x c - -shared -fPIC -o released.so "-Wl,-soname,$4,--version-script=$release/exports.map"
  cc -std=c11 -pthread -I"$release" "$release/$2" released.so -Wl,-z,now -o program
  diff /dev/null <(comm -23 <(functions "$release/caisson/$3") \
    <(nm -D --undefined-only program | sed -n 's/.* U \(.*\)@CAISSON_1$/\1/p' | sort))
}
# DIRECTORY OPTION…: a new, stopped cluster of one replica, for a program to run.
make_replica() {
  rm -rf "$1"
  "$CAISSON_PROGRAM" cluster start --replicas 1 --ring-bytes 4MiB --dir "$@" >/dev/null
  "$CAISSON_PROGRAM" cluster stop --dir "$1" >/dev/null
  printf '[server]\nenabled = true\n' >>"$1/replica-1/node.toml"
}

link 9bd5b93 c_program.c caisson.h libcaisson-c.so.1
make_replica D
./program D/replica-1/node.toml D/client.toml

link c187b79 c_program.c caisson.h libcaisson-c.so.1
make_replica D
make_replica past --archive
./program D/replica-1/node.toml D/client.toml past/replica-1/node.toml

link c187b79 c_recipes_program.c recipes.h libcaisson-client-c.so.1
rm -r D
"$CAISSON_PROGRAM" cluster start --dir D --replicas 1 --ring-bytes 4MiB --logs map,locks >/dev/null
./program D/client.toml
