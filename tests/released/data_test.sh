#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The data of the first two releases opens whole, and can be appended to. F is a stopped cluster, and B is its backup.
# README.md says what they hold.
set -euo pipefail
work=$(mktemp -d /dev/shm/caisson-released-XXXXXX)
caisson=$CAISSON_PROGRAM
finish() {
  for cluster in "$work"/*/{F,restored}; do
    if [[ -e $cluster/cluster.json ]]; then "$caisson" cluster stop --dir "$cluster" >/dev/null || true; fi
  done
  rm -rf "$work"
}
trap finish EXIT

# CLUSTER LOG DIGEST: of what `read --positions` prints.
holds() {
  local found
  found=$("$caisson" read --dir "$1" --log "$2" --positions | sha256sum | cut -d ' ' -f 1)
  if [[ $found != "$3" ]]; then
    echo "$1: log $2 does not read as it was stored: $found" >&2
    exit 1
  fi
}

for stored in "$CAISSON_SOURCE_DIR"/tests/released/{460d687,9bd5b93}/data.tar.xz; do
  release=$(basename "$(dirname "$stored")")
  mkdir "$work/$release"
  tar -xJf "$stored" -C "$work/$release"
  cd "$work/$release"
  # The certificates end a year after the release was made.
  "$caisson" cert renew --dir F >/dev/null
  "$caisson" cluster start --dir F >/dev/null
  while read -r log digest; do
    holds F "$log" "$digest"
  done <"$(dirname "$stored")/digests.txt"
  before=$("$caisson" read --dir F | wc -l)
  seq 1000 | "$caisson" append --dir F >/dev/null
  "$caisson" cluster stop --dir F >/dev/null
  for region in F/replica-*/data/logs/*/region; do "$caisson" log verify "$region" >/dev/null; done
  "$caisson" cluster start --dir F >/dev/null
  diff <("$caisson" read --dir F | tail -n "+$((before + 1))") <(seq 1000)

  "$caisson" backup verify --from B --strict >/dev/null
  "$caisson" restore --from B --dir restored >/dev/null
  "$caisson" cluster start --dir restored >/dev/null
  while read -r log digest; do
    holds restored "$log" "$digest"
  done <"$(dirname "$stored")/digests.txt"
done
