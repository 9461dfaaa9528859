#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# scripts/quickstart takes a file that grows, and leaves nothing behind if it is interrupted again and again.
set -euo pipefail
source "$CAISSON_SOURCE_DIR/tests/support/patience.bash"
work=$(mktemp -d -p /var/tmp)
trap 'cat "$work/said"; rm -rf "$work"' EXIT
mkdir "$work/bin" "$work/tmp"
seq 3000 >"$work/a live log"
# Each command makes the file grow. The first one after the comparison waits for the interruption.
cat >"$work/bin/caisson" <<PROGRAM
#!/usr/bin/env bash
echo more >>"$work/a live log"
[[ "\$1 \$2" != 'cluster status' ]] || { touch "$work/compared" && exec sleep 60; }
exec "$CAISSON_PROGRAM" "\$@"
PROGRAM
chmod +x "$work/bin/caisson"

set -m  # gives it a process group, as a terminal would
TMPDIR=$work/tmp CAISSON_INSTALLED=$work/bin/caisson "$CAISSON_SOURCE_DIR/scripts/quickstart" "$work/a live log" >"$work/said" 2>&1 &
quickstart=$!
patiently test -e "$work/compared"
grep -q 'each equal to the file' "$work/said"
nodes=$("$CAISSON_PROGRAM" cluster status --dir "$work"/tmp/*/cluster --json | jq -e '.replicas[].pid')
while kill -INT -- "-$quickstart" 2>/dev/null; do sleep 0.02; done

for node in $nodes; do
  if grep -qsaF "$work" "/proc/$node/cmdline"; then kill "$node" && touch "$work/tmp/a-running-node"; fi
done
[[ -z $(ls -A "$work/tmp") ]] || { echo "left behind: $(ls -A "$work/tmp")"; exit 1; }
