#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A C program that was compiled and linked against release 9bd5b93 runs with this libcaisson-c.so.1. The program, the
# header and the version script are that release's. The program calls every function of the header.
set -euo pipefail
if grep -q '^CAISSON_SANITIZE:STRING=.' "$CAISSON_BUILD_DIR/CMakeCache.txt"; then
  echo 'skipped: programs without a sanitizer cannot load this library'
  exit 77
fi
work=$(mktemp -d)
trap '"$CAISSON_PROGRAM" cluster stop --dir "$work/one" >/dev/null 2>&1 || true; rm -rf "$work"' EXIT
cd "$work"
release=$CAISSON_SOURCE_DIR/tests/released/9bd5b93

# A linker takes only the soname, the symbols and their versions from a library, so empty functions stand in for it.
grep -oE '\bcaisson_[a-z_]+\(' "$release/caisson/caisson.h" | tr -d '(' | sort -u >declared
sed 's/.*/void &(void) {}/' declared |
  cc -x c - -shared -fPIC -o released.so -Wl,-soname,libcaisson-c.so.1,--version-script="$release/exports.map"
cc -std=c11 -I"$release" "$release/c_program.c" released.so -Wl,-z,now -o program
diff declared <(nm -D --undefined-only program | sed -n 's/.* U \(.*\)@CAISSON_1$/\1/p' | sort)

"$CAISSON_PROGRAM" cluster start --dir one --replicas 1 --ring-bytes 4MiB >/dev/null
"$CAISSON_PROGRAM" cluster stop --dir one >/dev/null
printf '[server]\nenabled = true\n' >>one/replica-1/node.toml
LD_LIBRARY_PATH=$CAISSON_BUILD_DIR/lib ./program one/replica-1/node.toml one/client.toml
