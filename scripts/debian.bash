# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
# Sourced by the scripts that put Debian's packages into a directory.

debian_names=([12]=bookworm [13]=trixie)

# The mirror from which this machine has its own packages.
debian_mirror() {
  # shellcheck disable=SC2016
  apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Label: Debian' | sed -n '1{s|/$||; p}'
}

# make_debian 12|13 TREE: installs the minimal system. Packages that are added later start no service.
make_debian() {
  local tree=$2 mirror said
  mirror=$(debian_mirror)
  said=$(unshare --mount debootstrap --variant=minbase "${debian_names[$1]}" "$tree" ${mirror:+"$mirror"} 2>&1) ||
    { tail -n 20 <<<"$said" >&2; return 1; }
  cp /etc/hosts "$tree/etc"
  printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$tree/usr/sbin/policy-rc.d"
}

# unpack_debian 12|13 ARCHITECTURE TREE PACKAGE…: unpacks the packages and all that they depend on into an absolute path.
# It runs none of their scripts, so it serves any architecture, and leaves this machine's own lists of packages alone.
unpack_debian() {
  local tree=$3 state=$3/apt file
  local apt=(apt-get -q -o "Dir::State=$state" -o "Dir::State::status=$state/status" -o "Dir::Cache=$state"
    -o "Dir::Etc::SourceList=$state/sources.list" -o "Dir::Etc::SourceParts=$state/none" -o "APT::Architecture=$2"
    -o "APT::Architectures=$2" -o Acquire::Retries=3 -o Acquire::Languages=none -o "APT::Sandbox::User=$(id -un)")
  mkdir -p "$state"/{lists/partial,archives/partial,none}
  touch "$state/status"
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $(debian_mirror) ${debian_names[$1]} main" >"$state/sources.list"
  "${apt[@]}" update && "${apt[@]}" -y --download-only --no-install-recommends install "${@:4}" || return
  for file in "$state"/archives/*.deb; do dpkg-deb -x "$file" "$tree" || return; done
  rm -r "$state"
  # An absolute link would lead to a library of this machine.
  while IFS= read -r file; do ln -sfnr "$tree$(readlink "$file")" "$file"; done < <(find "$tree" -name '*.so*' -lname '/*')
}
