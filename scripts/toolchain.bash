# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
# Sourced by the scripts that build or run caisson in a directory with another Debian. Debian 12 and 13 have neither
# GCC 16 nor CMake 4.4, so such a tree borrows those of this machine.

# The directory by which clang finds GCC's C++ library: PREFIX/lib/gcc/TARGET/VERSION.
gcc_directory() { dirname "$(realpath "$(g++ -print-libgcc-file-name)")"; }
# The directory of GCC's libstdc++.so.6.
gcc_runtime() { dirname "$(realpath "$(g++ -print-file-name=libstdc++.so)")"; }

# lend_toolchain TREE: copies GCC and CMake to the same paths in the tree, and puts their commands into /usr/local/bin.
# The tree's loader still finds only Debian's libstdc++.
lend_toolchain() {
  local prefix command cmake prefixes
  cmake=$(realpath "$(command -v cmake)")
  prefixes=("$(realpath "$(gcc_directory)/../../../..")" "${cmake%/bin/*}")
  for prefix in "${prefixes[@]}"; do
    [[ $prefix != /usr ]] || refuse 'a bare Debian cannot borrow a GCC or a CMake from /usr: install them into /opt, too'
    mkdir -p "$1$prefix"
    # Hard links spare the disk a gigabyte.
    cp -alfT "$prefix" "$1$prefix" 2>/dev/null || cp -aT --remove-destination "$prefix" "$1$prefix"
  done
  for command in cc c++ gcc g++ cmake ctest; do
    command=$(command -v "$command")
    if [[ $command == /usr/local/bin/* ]]; then cp -af "$command" "$1$command"; else ln -sf "$command" "$1/usr/local/bin"; fi
  done
}

# lend_runtime TREE: after lend_toolchain, gives all programs of the tree GCC's libstdc++.
lend_runtime() {
  gcc_runtime >"$1/etc/ld.so.conf.d/00-gcc.conf"
  chroot "$1" /sbin/ldconfig
}
