#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# C programs that were compiled and linked against the last release run with this tree's libraries. The programs, the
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
# shellcheck source=tests/released/last.bash
source "$CAISSON_SOURCE_DIR/tests/released/last.bash"
release=$CAISSON_SOURCE_DIR/tests/released/$last_release

# SOURCE HEADER LIBRARY: makes ./program.
link() {
  functions() { grep -hoE '\bcaisson_[a-z_]+\(' "$@" | tr -d '(' | sort -u; }
  # A linker takes only the soname, the symbols and their versions from a library, so empty functions stand in for it.
  functions "$release"/caisson/*.h | sed 's/.*/void &(void) {}/' |
    cc -x c - -shared -fPIC -o released.so "-Wl,-soname,$3,--version-script=$release/exports.map"
  cc -std=c11 -pthread -I"$release" "$release/$1" released.so -Wl,-z,now -o program
  diff /dev/null <(comm -23 <(functions "$release/caisson/$2") \
    <(nm -D --undefined-only program | sed -n 's/.* U \(.*\)@CAISSON_1$/\1/p' | sort))
}
# DIRECTORY OPTION…: a new, stopped cluster of one replica, for a program to run.
make_replica() {
  "$CAISSON_PROGRAM" cluster start --persistence emulated --replicas 1 --ring-bytes 4MiB --dir "$@" >/dev/null
  "$CAISSON_PROGRAM" cluster stop --dir "$1" >/dev/null
  printf '[server]\nenabled = true\n' >>"$1/replica-1/node.toml"
}

link c_program.c caisson.h libcaisson-c.so.1
make_replica D
make_replica past --archive
./program D/replica-1/node.toml D/client.toml past/replica-1/node.toml

rm -r D
"$CAISSON_PROGRAM" cluster start --dir D --replicas 1 --ring-bytes 4MiB --logs map,locks >/dev/null
for part in recipes catalogue; do
  link "c_${part}_program.c" "$part.h" libcaisson-client-c.so.1
  ./program D/client.toml
done
