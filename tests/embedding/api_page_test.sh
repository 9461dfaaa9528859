#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The cpp blocks of docs/use/api.md are one program: it compiles without a warning, and three replicas run it.
# (The first program of that page is a c++ block, which tests/lint/install_test.sh runs.)
# A table of that page explains every result code.
set -euo pipefail
work=$(mktemp -d)
processes=()
finish() {
  { for process in "${processes[@]}"; do kill -9 "$process" || true; done; wait; } 2>/dev/null
  rm -rf "$work"
}
trap finish EXIT
page=$CAISSON_SOURCE_DIR/docs/use/api.md

cache() { sed -n "s/^$1:[A-Z]*=//p" "$CAISSON_BUILD_DIR/CMakeCache.txt"; }
sanitizer=$(cache CAISSON_SANITIZE)
# The flags of an installed caisson, with the directories of this tree.
flags_of() {
  PKG_CONFIG_PATH=$CAISSON_BUILD_DIR pkg-config --define-variable=libdir="$CAISSON_BUILD_DIR" \
    --define-variable=includedir="$CAISSON_SOURCE_DIR/include" "$1" caisson
}
read -ra flags <<<"-std=c++20 -Wall -Wextra -Wconversion -Wshadow -Werror ${sanitizer:+-fsanitize=$sanitizer} $(flags_of --cflags)"
read -ra libraries <<<"$(flags_of --libs)"
compile() { "$(cache CMAKE_CXX_COMPILER)" "${flags[@]}" "$@"; }
blocks() { sed -n '/^```cpp$/,/^```$/{/^```/d; p}' "$page"; }

echo "== the table has every code of include/caisson/types.hpp, and no other"
sed -n '/^enum class Code /,/^};/p' "$CAISSON_SOURCE_DIR/include/caisson/types.hpp" |
  sed -nE 's/^  ([a-z_]+)( = 0)?,.*/\1/p' | sort >"$work/codes"
sed -n '/^## Result codes/,$p' "$page" | sed -nE 's/^\| `([a-z_]+)` \|.*/\1/p' | sort >"$work/rows"
[[ -s $work/codes ]]
diff "$work/codes" "$work/rows"

echo "== a wrong block is noticed"
blocks | sed 's/Code::ok/Code::fine/' >"$work/wrong.cpp"
if compile -fsyntax-only "$work/wrong.cpp" 2>"$work/errors"; then
  echo "the compiler accepted a code that does not exist" >&2
  exit 1
fi

echo "== the program compiles"
blocks >"$work/page.cpp"
compile "$work/page.cpp" -o "$work/page" "${libraries[@]}"

echo "== the machine of docs/use/store.md compiles"
page=$CAISSON_SOURCE_DIR/docs/use/store.md blocks | sed '$a Counter machine;' | compile -fsyntax-only -x c++ -

echo "== three replicas run it, and a fourth is admitted"
"$CAISSON_PROGRAM" cluster start --dir "$work/D" --spares 1 --ring-bytes 4MiB >"$work/start.log"
# The leader ends last. Its followers would else promise the term of another one, and the next leader would be
# interrupted by it.
"$CAISSON_PROGRAM" status --dir "$work/D" --json | jq '.replicas | sort_by(.id == .logs[0].leader) | .[].id' |
  while read -r id; do "$CAISSON_PROGRAM" cluster kill --dir "$work/D" --replica "$id"; done
"$CAISSON_PROGRAM" node --config "$work/D/replica-4/node.toml" >"$work/4.log" 2>&1 &
processes+=($!)
replicas=()
for id in 1 2 3; do
  "$work/page" "$work/D/replica-$id/node.toml" >"$work/$id.log" 2>&1 &
  processes+=($!)
  replicas+=($!)
done
sleep 100 &
processes+=($!)
# The leader does the work, and ends first.
if ! wait -n "${replicas[@]}" $! || ! grep -hE '^the log holds [0-9]+ entries$' "$work"/?.log; then
  cat "$work"/?.log
  # On a busy machine, a second candidate of the first election may depose the leader. The program then gives up.
  if (($# == 0)) && grep -q 'the lead has moved' "$work"/?.log; then
    finish
    exec bash "$0" again
  fi
  exit 1
fi
