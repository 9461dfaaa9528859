# SPDX-License-Identifier: BSD-3-Clause
# Sourced by the tests of the packages. Makes the directory `scratch`, which goes when the test ends, and `tree` in it.
scratch=$(mktemp -d "$PWD/build-bare.XXXXXX")
trap 'wait; rm -rf --one-file-system "$scratch"' EXIT
tree=$scratch/tree
mkdir -m 755 "$tree"

# Installs a bare Debian 12 there, with the scripts and examples of this source at /source.
make_bare() {
  local mirror
  # The mirror from which this machine has its own packages.
  # shellcheck disable=SC2016
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Origin: Debian' 'Codename: bookworm' | sed -n 1p)
  unshare --mount debootstrap --variant=minbase bookworm "$tree" ${mirror:+"$mirror"} >"$tree/log" 2>&1 ||
    { tail -n 20 "$tree/log" >&2; return 1; }
  cp /etc/hosts "$tree/etc"
  mkdir "$tree/source"
  cp -r scripts examples "$tree/source"
}

# COMMAND…: runs in the tree. The namespaces end every mount and every process with it.
in_tree() {
  unshare --mount --pid --fork --kill-child --mount-proc="$tree/proc" \
    chroot "$tree" env -i PATH=/usr/sbin:/usr/bin LANG=C.UTF-8 ${http_proxy:+"http_proxy=$http_proxy"} "$@"
}
