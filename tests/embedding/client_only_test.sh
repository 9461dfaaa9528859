#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# CAISSON_CLIENT_ONLY configures without the libraries of the engine, and compiles nothing that includes their headers.
# The test compiles nothing: it shows that the objects would be those of this build, and asks this build for their
# headers. `scripts/package/test --fetch` builds them on a machine that lacks these headers.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
build=$work/build
export PKG_CONFIG_LIBDIR=$work/nothing PKG_CONFIG_PATH=
cache() { sed -n "s/^$1:[A-Z]*=//p" "$CAISSON_BUILD_DIR/CMakeCache.txt"; }
options=(-DCAISSON_CLIENT_ONLY=ON)
for name in CMAKE_{C,CXX}_COMPILER CMAKE_CXX_FLAGS CMAKE_BUILD_TYPE CMAKE_UNITY_BUILD CAISSON_{SANITIZE,FUZZ,WERROR}; do
  value=$(cache "$name")
  [[ -z $value ]] || options+=("-D$name=$value")
done

echo '== it configures while pkg-config finds nothing'
cmake -G Ninja -S "$CAISSON_SOURCE_DIR" -B "$build" "${options[@]}" >/dev/null

echo '== it makes the two light libraries, and looks for no library of the engine'
ninja -C "$build" -t commands >"$work/commands"
grep -q ' libcaisson-client\.a ' "$work/commands"
grep -q -- '-o lib/libcaisson-client-c\.so\.1 ' "$work/commands"
if sed "s|$CAISSON_SOURCE_DIR||g" "$work/commands" "$build/CMakeCache.txt" | grep -v '^//' |
  grep -E 'libcaisson(\.a|-c\.so)|pmem|isal|hwloc|ibverbs|rdmacm|dpdk|spdlog'; then exit 1; fi

echo '== its objects are those of this build'
# BUILD: for each object its command, without the path of the build.
commands() { jq -r '.[].command' "$1/compile_commands.json" | sed "s|$1/||g" | sort; }
diff /dev/null <(comm -23 <(commands "$build") <(commands "$CAISSON_BUILD_DIR"))
while IFS= read -r unit; do
  diff <(sed "s|$build/||" "$build/$unit") <(sed "s|$CAISSON_BUILD_DIR/||" "$CAISSON_BUILD_DIR/$unit")
done < <(find "$build" -name 'unity_*.cxx' -printf '%P\n')

echo '== none of them includes a header of those libraries'
# OBJECT…: -n keeps ninja from writing to the build.
headers() { ninja -C "$CAISSON_BUILD_DIR" -n -t deps "$@"; }
of_the_engine='/(infiniband/|rdma/|libpmem|hwloc|isa-l|spdlog/)'
mapfile -t objects < <(commands "$build" | grep -oP ' -o \K\S+')
headers "${objects[@]}" >"$work/headers"
[[ $(grep -c ': #deps [1-9]' "$work/headers") == "${#objects[@]}" ]] ||
  { echo "build the target caisson_client_c first" >&2; exit 1; }
if sed "s|$CAISSON_SOURCE_DIR||" "$work/headers" | grep -E "$of_the_engine"; then exit 1; fi
# The search works: it finds them in the engine.
grep -qE "$of_the_engine" < <(headers)

echo '== a program of the engine is refused, with the reason'
if cmake "$build" -DCAISSON_BUILD_TOOLS=ON >"$work/said" 2>&1; then exit 1; fi
grep -q 'CAISSON_BUILD_TOOLS needs the engine' "$work/said"
