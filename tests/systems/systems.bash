# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash disable=SC2034
# Sourced by the scripts of this folder, whose first argument is a system. Names its directories and its tools.
cd "$(dirname "$0")/../.." || exit
source=$PWD system=${1:-}
[[ $system =~ ^(newest-gcc|clang-19|aarch64)$ ]] || refuse "'$system' is no system: name newest-gcc, clang-19 or aarch64"
home=$source/build-systems/$system
root=$home/libraries prefix=$home/installed
# The program of the release build.
usual=${CAISSON_PROGRAM:-$source/build/bin/caisson}

# COMMAND…: shows its output only if it fails.
quietly() { "$@" >"$home/log" 2>&1 || { tail -n 100 "$home/log" >&2; return 1; }; }

# `toolchain` has the arguments for CMake, and `with_tools COMMAND…` runs a command that finds the system's compiler.
case $system in
  newest-gcc)
    toolchain=("-DCMAKE_PREFIX_PATH=$root" -DCMAKE_{C_COMPILER=gcc,CXX_COMPILER=g++} '-DCMAKE_IGNORE_PREFIX_PATH=/usr;/usr/local;/')
    with_tools() {
      PATH=$home/compiler/bin:$home/cmake/bin:$PATH PKG_CONFIG_LIBDIR=$root/lib/pkgconfig:$root/share/pkgconfig \
        LDFLAGS=-Wl,-rpath,$root/lib,-rpath-link,$root/lib "$@"
    } ;;
  clang-19)
    toolchain=(-DCMAKE_{C_COMPILER=clang,CXX_COMPILER=clang++})
    with_tools() {
      # shellcheck disable=SC2016
      unshare --mount bash -ec 'mkdir -p "$0$1"; mount --rbind "$1" "$0$1"; mount --rbind /dev "$0/dev"
        mount --rbind /proc "$0/proc"; exec chroot "$0" env -i PATH=/usr/bin "${@:2}"' "$root" "$source" "$@"
    } ;;
  aarch64)
    toolchain=(-DCMAKE_SYSTEM_{NAME=Linux,PROCESSOR=aarch64} "-DCMAKE_SYSROOT=$root" -DCMAKE_FIND_ROOT_PATH_MODE_PROGRAM=NEVER
      -DCMAKE_{C_COMPILER=aarch64-linux-gnu-gcc,CXX_COMPILER=aarch64-linux-gnu-g++})
    with_tools() { PKG_CONFIG_SYSROOT_DIR=$root PKG_CONFIG_LIBDIR=$root/usr/lib/aarch64-linux-gnu/pkgconfig "$@"; } ;;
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
