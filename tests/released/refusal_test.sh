#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A client of 0.1 that meets a node of this release learns how to upgrade, and so does a command that meets a node of
# 0.1. first_releases.py greets as these releases do.
set -Eeuo pipefail
# shellcheck source=tests/support/patience.bash
source "$CAISSON_SOURCE_DIR/tests/support/patience.bash"
caisson=$CAISSON_PROGRAM old=(/usr/bin/python3 -B "$CAISSON_SOURCE_DIR/tests/released/first_releases.py")
work=$(mktemp -d)
cd "$work"
trap 'kill $(jobs -p) 2>/dev/null || true; "$caisson" cluster stop --dir D >/dev/null || true; rm -rf "$work"' EXIT
trap 'echo "line $LINENO has failed: $BASH_COMMAND" >&2; cat said >&2' ERR

names_both_ways() { grep -q 'through 0\.2\.0' said && grep -q 'all nodes stopped' said; }
# COMMAND…: it ends with the exit code of wrong_version, and says what to do.
is_refused() {
  local code=0
  "$@" >said 2>&1 || code=$?
  ((code == 14)) && names_both_ways
}

"$caisson" cluster start --dir D --replicas 1 --ring-bytes 1MiB >said
# 0.1.0 and 0.1.1 speak up to version 2, and 0.1.2 up to version 3.
for version in 2 3; do
  is_refused "${old[@]}" client D "$version"
  grep -q 'upgrade this client' said
done
"$caisson" cluster stop --dir D >said

for version in 2 3; do
  "${old[@]}" node D "$version" >"node-$version" &
  patiently grep -q listens "node-$version"
  is_refused "$caisson" append --config D/client.toml <<<entry
  is_refused "$caisson" read --config D/replica-1/node.toml
  if "$caisson" status --config D/replica-1/node.toml --strict >said 2>&1; then false; fi
  names_both_ways
  kill $!
  wait $! || true
done
