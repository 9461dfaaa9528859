#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The C library exports the functions of caisson.h and nothing else. A C program and a Python program use it (R50).
set -euo pipefail
if grep -q '^CAISSON_SANITIZE:STRING=.' "$CAISSON_BUILD_DIR/CMakeCache.txt"; then
  echo 'skipped: programs without a sanitizer cannot load this library'
  exit 77
fi
work=$(mktemp -d)
trap '"$CAISSON_PROGRAM" cluster stop --dir "$work/three" >/dev/null || true; rm -rf "$work"' EXIT
cd "$work"
export LD_LIBRARY_PATH=$CAISSON_BUILD_DIR/lib
header=$CAISSON_SOURCE_DIR/include/caisson/caisson.h
source=$CAISSON_SOURCE_DIR/tests/embedding/c_program.c
functions() { grep -oE '\bcaisson_[a-z_]+\(' "$1" | tr -d '(' | sort -u; }

echo '== exported, declared and tested functions are the same'
diff <(functions "$header") <(nm -D --defined-only "$LD_LIBRARY_PATH/libcaisson-c.so.1" |
  awk '$3 != "CAISSON_1" { sub(/@.*/, "", $3); print $3 }' | sort)
diff <(functions "$header") <(functions "$source")

echo '== the codes have the numbers of the wire'
diff <(sed -n '/CAISSON_OK = /,/};/p' "$header" | grep -oE 'CAISSON_[A-Z_]+ = [0-9]+') \
  <(sed -nE 's/^    Code::([a-z_]+),/\1/p' "$CAISSON_SOURCE_DIR/core/control/wire_code.hpp" |
    awk '{ print "CAISSON_" toupper($1) " = " NR - 1 }')

echo '== C'
cc -std=c11 -Wall -Wextra -Wpedantic -Werror -I"$CAISSON_SOURCE_DIR/include" "$source" -L"$LD_LIBRARY_PATH" -lcaisson-c
"$CAISSON_PROGRAM" cluster start --dir one --replicas 1 --ring-bytes 4MiB >/dev/null
"$CAISSON_PROGRAM" cluster stop --dir one >/dev/null
printf '[server]\nenabled = true\n' >>one/replica-1/node.toml
"$CAISSON_PROGRAM" cluster start --dir past --replicas 1 --ring-bytes 4MiB --archive >/dev/null
"$CAISSON_PROGRAM" cluster stop --dir past >/dev/null
./a.out one/replica-1/node.toml one/client.toml past/replica-1/node.toml

echo '== Python, before and after a failover'
"$CAISSON_PROGRAM" cluster start --dir three --ring-bytes 4MiB >/dev/null
"$CAISSON_SOURCE_DIR/examples/orders.py" three/client.toml 'one tea' 'zwei Tees für uns' >first
"$CAISSON_PROGRAM" cluster kill --dir three --replica leader >/dev/null
"$CAISSON_SOURCE_DIR/examples/orders.py" three/client.toml 'one tea' 'zwei Tees für uns' | diff first -
diff <(sed -nE 's/^[0-9]+ //p' first) <(printf '%s\n' 'one tea' 'zwei Tees für uns')
