#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# caisson and caisson-bench find each other in their own directory, and each says so if the other one is missing.
set -euo pipefail
work=$(realpath "$(mktemp -d)")
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir moved links
help=$("$CAISSON_PROGRAM" bench --help)

# EXIT CODE TEXT COMMAND…: the command ends with this exit code, and with this error in JSON.
fails() {
  local status=0
  "${@:4}" --json >error.json 2>/dev/null || status=$?
  if [[ $status -ne $1 ]] ||
    ! jq -e --arg code "$2" --arg text "$3" '.error | .code == $code and (.message | contains($text))' error.json >/dev/null; then
    echo "${*:4}: expected exit code $1, $2 and '$3'; got $status and $(cat error.json)" >&2
    exit 1
  fi
}

echo '== without caisson-bench, only the benchmarks fail'
cp "$CAISSON_PROGRAM" moved/caisson
moved/caisson --help | grep -E '^  bench +measure this machine$'
for command in bench bench-lead bench-follow; do
  PATH=$(dirname "$CAISSON_PROGRAM"):$PATH fails 21 unsupported "$work/moved/caisson-bench is missing" moved/caisson "$command"
done
touch moved/caisson-bench
fails 12 denied "$work/moved/caisson-bench cannot be started" moved/caisson bench scan

echo '== a moved installation works, also through a symbolic link'
install "$CAISSON_PROGRAM-bench" moved/caisson-bench
ln -s ../moved/caisson links/other-name
grep -E '^Usage: caisson bench ' <<<"$help"
grep -E '^  failover ' <<<"$help"
diff - <(links/other-name bench --help) <<<"$help"
diff - <(links/other-name --help bench) <<<"$help"
diff - <(moved/caisson-bench --help) <<<"$help"
links/other-name bench scan --ring-bytes 1MiB --dir . --json | jq -e .ok
fails 4 usage "there is no command 'caisson bench node'" links/other-name bench node

echo '== the nodes of a benchmark are the program caisson'
rm moved/caisson
fails 21 unsupported "$work/moved/caisson is missing" moved/caisson-bench idle --dir idle
fails 21 unsupported "$work/moved/caisson is missing" moved/caisson-bench client --dir client
fails 21 unsupported "$work/moved/caisson is missing" moved/caisson-bench reads --ring-bytes 16MiB --dir reads
