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
source=$CAISSON_SOURCE_DIR/tests/embedding/c_recipes_program.c
functions() { grep -oE '\bcaisson_[a-z_]+\(' "$1" | sort -u; }

if comm -23 <(functions "$CAISSON_SOURCE_DIR/include/caisson/recipes.h") <(functions "$source") | grep .; then
  echo 'c_recipes_program.c does not call these functions' >&2
  exit 1
fi
cc -std=c11 -Wall -Wextra -Wpedantic -Werror -pthread -I"$CAISSON_SOURCE_DIR/include" "$source" -L"$LD_LIBRARY_PATH" \
  -lcaisson-client-c
"$CAISSON_PROGRAM" cluster start --dir D --replicas 1 --ring-bytes 4MiB --logs map locks >/dev/null
./a.out D/client.toml

source=$CAISSON_SOURCE_DIR/tests/embedding/c_catalogue_program.c
if comm -23 <(functions "$CAISSON_SOURCE_DIR/include/caisson/catalogue.h") <(functions "$source") | grep .; then exit 1; fi
cc -std=c11 -Wall -Wextra -Wpedantic -Werror -I"$CAISSON_SOURCE_DIR/include" "$source" -L"$LD_LIBRARY_PATH" -lcaisson-client-c
./a.out D/client.toml
"$CAISSON_PROGRAM" cluster stop --dir D  # the file of the smaller ring is still open, and is no lost region
