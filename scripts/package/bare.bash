# SPDX-License-Identifier: BSD-3-Clause
# Sourced by the tests of the packages. Makes the directory `scratch`, which goes when the test ends, and `tree` in it.
# shellcheck source=scripts/debian.bash
source scripts/debian.bash
scratch=$(mktemp -d "$PWD/build-bare.XXXXXX")
trap 'wait; rm -rf --one-file-system "$scratch"' EXIT
tree=$scratch/tree
mkdir -m 755 "$tree"

# Installs a bare Debian 12 there, with the scripts and examples of this source at /source.
make_bare() {
  make_debian 12 "$tree"
  mkdir "$tree/source"
  cp -r scripts examples "$tree/source"
}

# COMMAND…: runs in the tree. The namespaces end every mount and every process with it.
in_tree() {
  unshare --mount --pid --fork --kill-child --mount-proc="$tree/proc" \
    chroot "$tree" env -i PATH=/usr/sbin:/usr/bin LANG=C.UTF-8 ${http_proxy:+"http_proxy=$http_proxy"} "$@"
}
