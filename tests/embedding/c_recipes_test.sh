#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# C programs call every function of recipes.h and catalogue.h, through the light library (R67).
set -euo pipefail
if grep -q '^CAISSON_SANITIZE:STRING=.' "$CAISSON_BUILD_DIR/CMakeCache.txt"; then
  echo 'skipped: programs without a sanitizer cannot load this library'
  exit 77
fi
work=$(mktemp -d)
trap '"$CAISSON_PROGRAM" cluster stop --dir "$work/D" >/dev/null || true; rm -rf "$work"' EXIT
cd "$work"
export LD_LIBRARY_PATH=$CAISSON_BUILD_DIR/lib
functions() { grep -oE '\bcaisson_[a-z_]+\(' "$1" | sort -u; }

"$CAISSON_PROGRAM" cluster start --dir D --replicas 1 --ring-bytes 4MiB --logs map locks >/dev/null
for part in recipes catalogue; do
  source=$CAISSON_SOURCE_DIR/tests/embedding/c_${part}_program.c
  if comm -23 <(functions "$CAISSON_SOURCE_DIR/include/caisson/$part.h") <(functions "$source") | grep .; then
    echo "c_${part}_program.c does not call these functions" >&2
    exit 1
  fi
  cc -std=c11 -Wall -Wextra -Wpedantic -Werror -pthread -I"$CAISSON_SOURCE_DIR/include" "$source" -L"$LD_LIBRARY_PATH" \
    -lcaisson-client-c
  ./a.out D/client.toml
done
"$CAISSON_PROGRAM" cluster stop --dir D  # the file of the smaller ring is still open, and is no lost region
