#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The C libraries export the functions of the C headers and nothing else. A C program uses them (R50).
set -euo pipefail
if grep -q '^CAISSON_SANITIZE:STRING=.' "$CAISSON_BUILD_DIR/CMakeCache.txt"; then
  echo 'skipped: programs without a sanitizer cannot load this library'
  exit 77
fi
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
export LD_LIBRARY_PATH=$CAISSON_BUILD_DIR/lib
header=$CAISSON_SOURCE_DIR/include/caisson/caisson.h
source=$CAISSON_SOURCE_DIR/tests/embedding/c_program.c
functions() { grep -hoE '\bcaisson_[a-z_]+\(' "$@" | tr -d '(' | sort -u; }
exported() { nm -D --defined-only "$LD_LIBRARY_PATH/$1" | awk '$3 != "CAISSON_1" { sub(/@@CAISSON_1$/, "", $3); print $3 }' | sort; }

echo '== exported, declared and tested functions are the same'
functions "$CAISSON_SOURCE_DIR"/include/caisson/*.h >declared
diff declared <(exported libcaisson-c.so.1)
diff <(grep -v '^caisson_engine_' declared) <(exported libcaisson-client-c.so.1)
diff <(functions "$header") <(functions "$source")

echo '== the codes have the numbers of the wire'
diff <(sed -n '/CAISSON_OK = /,/};/p' "$header" | grep -oE 'CAISSON_[A-Z_]+ = [0-9]+') \
  <(sed -nE 's/^    Code::([a-z_]+),/\1/p' "$CAISSON_SOURCE_DIR/core/control/wire_code.hpp" |
    awk '{ print "CAISSON_" toupper($1) " = " NR - 1 }')

echo '== C'
cc -std=c11 -Wall -Wextra -Wpedantic -Werror -I"$CAISSON_SOURCE_DIR/include" "$source" -L"$LD_LIBRARY_PATH" -lcaisson-c
"$CAISSON_PROGRAM" cluster start --dir one --persistence emulated --replicas 1 --ring-bytes 4MiB >/dev/null
"$CAISSON_PROGRAM" cluster stop --dir one >/dev/null
printf '[server]\nenabled = true\n' >>one/replica-1/node.toml
"$CAISSON_PROGRAM" cluster start --dir past --replicas 1 --ring-bytes 4MiB --archive >/dev/null
"$CAISSON_PROGRAM" cluster stop --dir past >/dev/null
./a.out one/replica-1/node.toml one/client.toml past/replica-1/node.toml
