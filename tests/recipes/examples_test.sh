#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Each example of the recipes prints what its source announces, on a cluster of nodes. The command line lists the
# transaction that one of them leaves in doubt, and no longer once a second run has resolved it.
set -euo pipefail
work=$(mktemp -d -p /dev/shm)
trap '"$CAISSON_PROGRAM" cluster stop --dir "$work/D" >/dev/null 2>&1 || true; rm -rf "$work"' EXIT
example=$CAISSON_BUILD_DIR/bin/caisson-recipes-example
"$CAISSON_PROGRAM" cluster start --dir "$work/D" --ring-bytes 1MiB --logs "$("$example" --logs)" >/dev/null
cd "$work"
list() { "$CAISSON_PROGRAM" transactions list --config D/client.toml "$@"; }

[[ $(list) == 'no transaction is in doubt' ]]
for source in "$CAISSON_SOURCE_DIR"/examples/recipes/*.cpp; do
  name=$(basename "$source" .cpp)
  [[ $name != main ]] || continue
  echo "== $name"
  sed -n 's|^// Prints: ||p' "$source" >expected
  [[ -s expected ]]
  "$example" "$name" D/client.toml | diff expected -
done

echo '== transactions list'
list --json | tee before |
  jq -e '.transactions | length == 1 and (.[0] | .log == "savings" and .decision_log == "decisions" and .verdict == "undecided")'
list | grep -E '^log savings, position [0-9]+: transaction [0-9]+ of "decisions", verdict undecided$'
if list --log map 2>errors; then exit 1; fi
grep "belongs to the recipe 'map'" errors
"$example" transactions D/client.toml >/dev/null
list --json | jq -e --slurpfile old before '.transactions | length == 1 and .[0].transaction > $old[0].transactions[0].transaction'
