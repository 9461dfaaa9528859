#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# An installed caisson serves a program outside of the tree, through CMake and through pkg-config.
set -euo pipefail
work=$(mktemp -d)
trap '"$CAISSON_PROGRAM" cluster stop --dir "$work/readme/try" >/dev/null 2>&1 || true; rm -rf "$work"' EXIT
cmake --install "$CAISSON_BUILD_DIR" --prefix "$work/prefix" >"$work/install.log"

# The consumer links objects that may carry a sanitizer: it is built with the same compiler and flags.
cache() { sed -n "s/^$1:[A-Z]*=//p" "$CAISSON_BUILD_DIR/CMakeCache.txt"; }
compiler=$(cache CMAKE_CXX_COMPILER)
flags=$(cache CAISSON_SANITIZE)
flags=${flags:+-fsanitize=$flags}

for file in $(cd "$work/prefix/include" && find . -name '*.hpp'); do
  cmp "$work/prefix/include/$file" "$CAISSON_SOURCE_DIR/include/$file"
done
if [[ -n $(find "$work/prefix/include" -name '*.hpp' -not -path '*/caisson/*') ]]; then
  echo "headers outside of include/caisson are installed" >&2
  exit 1
fi

# It must say what it appended, in order.
run_consumer() {
  local said
  mkdir "$work/data"
  for run in first second; do
    said=$("$work/$1" "$work/data" $((20000 + RANDOM % 10000)) | cut -d ' ' -f 2 | tr '\n' ' ')
    if [[ $said != 'one two three ' ]]; then
      echo "the $run run of $1 said: $said" >&2
      exit 1
    fi
  done
  rm -r "$work/data"
}

echo "== CMake package"
cp -r "$CAISSON_SOURCE_DIR/examples/consumer" "$work/by-cmake"
cmake -G Ninja -S "$work/by-cmake" -B "$work/by-cmake/build" -DCMAKE_PREFIX_PATH="$work/prefix" \
  -DCMAKE_CXX_COMPILER="$compiler" -DCMAKE_CXX_FLAGS="$flags" >"$work/configure.log"
cmake --build "$work/by-cmake/build"
run_consumer by-cmake/build/consumer

echo "== pkg-config"
cp -r "$CAISSON_SOURCE_DIR/examples/consumer" "$work/by-pkg-config"
pc=$(find "$work/prefix" -name caisson.pc)
make -C "$work/by-pkg-config" CXX="$compiler" CXXFLAGS="$flags" PKG_CONFIG_PATH="$(dirname "$pc")"
run_consumer by-pkg-config/consumer

echo "== the programs and the commands of the README, and the first program of docs/use/api.md"
mkdir "$work/readme"
readme=$CAISSON_SOURCE_DIR/README.md api=$CAISSON_SOURCE_DIR/docs/use/api.md
sed -n '/^```cpp$/,/^```$/{/^```/d; p}' "$readme" >"$work/readme/hello.cpp"
sed -n '/^```c++$/,/^```$/{/^```/d; p}' "$api" >"$work/readme/first.cpp"
sed -n '/^g++ /,/^```$/{/^```/d; p}' "$readme" "$api" |
  sed "s|^g++ |$compiler $flags |" >"$work/readme/commands"
said=$(cd "$work/readme" && PATH=$work/prefix/bin:$PATH PKG_CONFIG_PATH=$(dirname "$pc") \
  bash -euo pipefail commands 2>errors | grep -cE '^(hello|ok at position [0-9]+)$') || true
if [[ $said != 4 ]]; then
  echo "the client and three replicas should each print a line; $said did" >&2
  cat "$work/readme/errors" >&2
  exit 1
fi

"$work/prefix/bin/caisson" version
"$work/prefix/bin/caisson" bench --help >/dev/null
