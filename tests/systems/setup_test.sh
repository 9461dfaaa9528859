#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Without apt, scripts/setup lists every library of an installation with its least version.
set -euo pipefail
programs=$(mktemp -d)
trap 'rm -rf "$programs"' EXIT
cd "$CAISSON_SOURCE_DIR"
for program in bash cat dirname realpath sort; do ln -s "$(command -v "$program")" "$programs"; done

if said=$(PATH=$programs CAISSON_SETUP='' scripts/setup --install 2>&1); then exit 1; fi
[[ $said == *'no apt-get'* ]]
for package in $(scripts/dependencies install | grep -e '-dev$'); do
  grep -qE " [0-9.]+ +$package " <<<"$said" || { echo "scripts/dependencies --least lacks $package" >&2; exit 1; }
done
said=$(PATH=$programs CAISSON_SETUP='done' scripts/setup --install 2>&1)
[[ -z $said ]]
