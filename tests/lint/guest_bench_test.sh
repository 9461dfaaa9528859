#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# scripts/guest/bench fails if a run over RDMA lacks a floor, on one machine as on three. The machines are stand-ins.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
unset "${!CAISSON_GUEST_@}"
mkdir -p scripts/guest build/bin
cp "$CAISSON_SOURCE_DIR"/scripts/guest/bench scripts/guest
{ cat "$CAISSON_SOURCE_DIR"/scripts/usage.bash && echo 'need_root() { :; }'; } >scripts/usage.bash
# FILE [COMMAND]
stand_in() { printf '#!/bin/sh\n%s\n' "${2:-}" >"$1" && chmod +x "$1"; }
for script in scripts/build scripts/guest/{compile,own,machines}; do stand_in "$script"; done
stand_in build/bin/caisson 'install -D result.json build-guest/bench/result.json'
stand_in scripts/guest/run 'install -D result.json build-guest/out/bench/result.json'

# passes|fails FABRIC REPLICAS FLOORS OPTION…
expect() {
  local outcome=passes said
  printf '{"fabric": "%s", "points": [{"replicas": %s}], "perftest": [%s]}' "${@:2:3}" >result.json
  said=$(scripts/guest/bench "${@:5}" 2>&1) || outcome=fails
  if [[ $outcome != "$1" || ($outcome == fails && $said != *'not measured every floor'*) ]]; then
    echo "scripts/guest/bench ${*:5} $outcome with $(<result.json): $said" >&2
    exit 1
  fi
}
measured='{"bw_bytes_per_s": 1}' missed='{"why_not": "ib_write_bw has failed"}'
for form in '' --one --disks --emulated; do
  expect passes verbs 3 "$measured, $measured" ${form:+"$form"}
  expect fails verbs 3 "$measured, $missed" ${form:+"$form"}
  expect fails verbs 3 '' ${form:+"$form"}
done
expect passes verbs 3 '' --no-perftest
expect passes verbs 1 '' --replicas 1
expect passes dpdk 3 '' --dpdk
