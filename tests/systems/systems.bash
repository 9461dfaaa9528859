# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash disable=SC2034
# Sourced by the scripts of this folder, whose first argument is a system. Names its directories and its tools.
cd "$(dirname "$0")/../.." || exit
source scripts/toolchain.bash
source=$PWD system=${1:-}
[[ $system =~ ^(newest-gcc|clang-22|aarch64)$ ]] || refuse "'$system' is no system: name newest-gcc, clang-22 or aarch64"
home=$source/build-systems/$system
root=$home/libraries prefix=$home/installed
# The program of the release build.
usual=${CAISSON_PROGRAM:-$source/build/bin/caisson}

# COMMAND…: shows its output only if it fails.
quietly() { "$@" >"$home/log" 2>&1 || { tail -n 100 "$home/log" >&2; return 1; }; }

# PROCESSOR GCC-DIRECTORY: this machine's clang, with the C++ library of that GCC and the other libraries of `root`.
by_clang() {
  target=$1-linux-gnu gcc=$2
  clang_flags=("--target=$target" "--sysroot=$root" "--gcc-install-dir=$gcc")
  toolchain=(-DCMAKE_{C_COMPILER=clang-22,CXX_COMPILER=clang++-22} "-DCMAKE_"{C,CXX}"_FLAGS=${clang_flags[*]}"
    "-DCMAKE_SYSROOT=$root" -DCMAKE_FIND_ROOT_PATH_MODE_{PROGRAM=NEVER,INCLUDE=ONLY,LIBRARY=ONLY}
    -DCMAKE_CXX_SCAN_FOR_MODULES=OFF)
  # shellcheck disable=SC2317
  with_tools() { PKG_CONFIG_SYSROOT_DIR=$root PKG_CONFIG_LIBDIR=$root/usr/lib/$target/pkgconfig "$@"; }
}

# `toolchain` has the arguments for CMake, and `with_tools COMMAND…` runs a command that finds the system's compiler.
clang_flags=()
case $system in
  newest-gcc)
    toolchain=("-DCMAKE_PREFIX_PATH=$root" -DCMAKE_{C_COMPILER=gcc,CXX_COMPILER=g++} '-DCMAKE_IGNORE_PREFIX_PATH=/usr;/usr/local;/')
    with_tools() {
      PATH=$home/compiler/bin:$home/cmake/bin:$PATH PKG_CONFIG_LIBDIR=$root/lib/pkgconfig:$root/share/pkgconfig \
        LDFLAGS=-Wl,-rpath,$root/lib,-rpath-link,$root/lib "$@"
    } ;;
  clang-22) by_clang x86_64 "$(gcc_directory)" ;;
  aarch64)
    gcc_version=16.2.0
    by_clang aarch64 "$home/compiler/lib/gcc/aarch64-conda-linux-gnu/$gcc_version"
    toolchain+=(-DCMAKE_SYSTEM_{NAME=Linux,PROCESSOR=aarch64}) ;;
esac

# Enters a new directory on a disk. It goes at the end, and so does its cluster D.
begin_test() {
  [[ -x $usual ]] || refuse "$usual is missing: run scripts/build release caisson_cli"
  work=$(mktemp -d -p /var/tmp)
  trap '"$usual" cluster stop --dir "$work/D" >/dev/null 2>&1 || true; rm -rf "$work"' EXIT
  cd "$work" || exit
}
# COMMAND…: an example that appends three entries, and prints them.
says_three() { timeout 120 "$@" | cut -d ' ' -f 2 | diff - <(printf '%s\n' one two three); }
