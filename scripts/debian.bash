# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
# Sourced by the scripts that put Debian's packages into a directory.

# The mirror from which this machine has its own packages.
debian_mirror() {
  # shellcheck disable=SC2016
  apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Label: Debian' | sed -n '1{s|/$||; p}'
}

# make_debian 12|13 TREE: installs the minimal system. Packages that are added later start no service.
make_debian() {
  local -A names=([12]=bookworm [13]=trixie)
  local tree=$2 mirror said
  mirror=$(debian_mirror)
  said=$(unshare --mount debootstrap --variant=minbase "${names[$1]}" "$tree" ${mirror:+"$mirror"} 2>&1) ||
    { tail -n 20 <<<"$said" >&2; return 1; }
  cp /etc/hosts "$tree/etc"
  printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$tree/usr/sbin/policy-rc.d"
}
