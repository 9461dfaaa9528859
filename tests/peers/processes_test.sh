#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The processes that bench/peers/run starts end with it. It refuses wrong options before it installs anything.
set -euo pipefail
cd "$CAISSON_SOURCE_DIR"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
wrong() {
  echo "$*" >&2
  exit 1
}

# SIGNAL: how the script is ended.
ends_by() {
  local signal=$1 shell child
  bash -c 'home=$1; source bench/peers/processes.bash; fail() { exit 1; }
    trap "end_all_processes; exit 0" TERM
    start_process sleep 300; echo "$started" >"$home/child"; run_process sleep 300' \
    bash "$work" >/dev/null 2>&1 &
  shell=$!
  until [[ -s $work/child ]]; do sleep 0.05; done
  child=$(<"$work/child")
  kill -0 "$child" || wrong 'the process was not started'
  kill -"$signal" "$shell"
  wait "$shell" 2>/dev/null || true
  for _ in $(seq $((50 * ${CAISSON_TEST_SLOWNESS:-1}))); do
    if ! kill -0 "$child" 2>/dev/null; then rm "$work/child"; return; fi
    sleep 0.1
  done
  wrong "SIG$signal of the script leaves what it started"
}
ends_by TERM
ends_by KILL

source bench/peers/processes.bash
ports=$(free_ports 20)
[[ $(sort -u <<<"$ports" | wc -l) -eq 20 ]] || wrong "the free ports are not 20 different ones: $ports"

refused() {
  local words=$1 said
  shift
  if said=$(bench/peers/run "$@" 2>&1); then wrong "bench/peers/run $* is not refused"; fi
  grep -qF -- "$words" <<<"$said" || wrong "bench/peers/run $* says: $said"
}
refused "'--colour' is no option" --colour
refused '--only needs a value' --only
refused "'kafka' is none of caisson" --only redis,kafka
refused 'write a number above 0' --seconds 0.0
refused 'write a whole number from 1' --rounds 0
help=$(bench/peers/run --help)
[[ $help == *'bench/peers/run --only'* ]] || wrong '--help has no example'
