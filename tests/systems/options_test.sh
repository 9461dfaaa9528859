#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The options for other systems, as far as CMake shows them without compiling.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
configure() { cmake -G Ninja -S "$CAISSON_SOURCE_DIR" -B build "$@" >said 2>&1; }
# WORDS ARGUMENT…
refused() {
  if configure "${@:2}" || [[ $(tr -s ' \n' ' ' <said) != *"$1"* ]]; then
    echo "cmake ${*:2} should fail with '$1': $(<said)" >&2
    return 1
  fi
}

echo '== without a preset, warnings are no errors; without PMDK and rdma-core, nothing names them'
mkdir modules
IFS=: read -ra places < <(pkg-config --variable pc_path pkg-config)
for place in "${places[@]}"; do [[ ! -d $place ]] || cp -rsf "$place/." modules; done
rm modules/lib{pmem2,ibverbs,rdmacm}.pc
export PKG_CONFIG_LIBDIR=$work/modules PKG_CONFIG_PATH=
configure -DCAISSON_WITH_{PMDK,RDMA}=OFF || { cat said; exit 1; }
if grep -E -e '-Werror|pmem2|ibverbs|rdmacm' build/{build.ninja,caisson.pc,CaissonConfig.cmake}; then exit 1; fi

echo '== each refusal names its cure'
refused -DCAISSON_WITH_PMDK=OFF -DCAISSON_WITH_PMDK=ON
refused -DCAISSON_WITH_RDMA=OFF -DCAISSON_WITH_{PMDK=OFF,RDMA=ON}
refused -DCAISSON_BUILD_TESTS=OFF -DCAISSON_BUILD_TESTS=ON
rm -r build
refused -DCAISSON_CLIENT_ONLY=ON -DCMAKE_SYSTEM_{NAME=Linux,PROCESSOR=aarch64}

echo '== so does the refusal of a tool that is too old'
rm -r build
echo 'set(CMAKE_CXX_COMPILER_VERSION 15.2)' >older.cmake
refused 'needs GCC 16 or clang 22' "-DCMAKE_PROJECT_INCLUDE=$work/older.cmake"
rm -r build
mkdir older
echo '#define _GLIBCXX_RELEASE 15' >older/version
refused --gcc-install-dir= -DCMAKE_CXX_COMPILER=clang++-22 "-DCMAKE_CXX_FLAGS=-I$work/older"
install /dev/stdin older/cmake <<<$'#!/bin/sh\necho cmake version 3.31.6'
if PATH=$work/older:$PATH "$CAISSON_SOURCE_DIR/scripts/build" 2>said; then exit 1; fi
grep -q 'needs CMake 4.4, and PATH has 3.31.6' said
