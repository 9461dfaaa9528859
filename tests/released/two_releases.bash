# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash disable=SC2034,SC2154
# For scripts that run a cluster D with nodes of this tree and of the last release. Builds the programs `old` and
# `new`, and the targets in `also` of both. Ends in an empty directory.
cd "$(dirname "${BASH_SOURCE[0]}")/../.." || exit
source tests/released/last.bash
source tests/support/patience.bash
release=$last_release
root=$PWD tree=$PWD/build-$release
scripts/build release caisson_cli "${also[@]}"
built=$tree/built-${also[*]}
if [[ ! -e $built ]]; then
  mkdir -p "$tree"
  git archive "$release" | tar -x -C "$tree"
  # An unoptimised build takes the least time.
  { cmake -G Ninja -S "$tree" -B "$tree/build" -DCMAKE_BUILD_TYPE=None -DCAISSON_OWN_RUNTIME=ON \
      -DCAISSON_BUILD_TESTS=OFF -DCAISSON_BUILD_BENCH="${also[0]:+ON}" &&
      cmake --build "$tree/build" --target "${also[@]}" caisson_cli; } >"$tree/log" 2>&1 || { tail -n 40 "$tree/log" >&2; exit 1; }
  touch "$built"
fi
new=$(realpath build/bin/caisson) old=$(realpath "$tree/build/bin/caisson")

work=$(mktemp -d)
processes=()
trap 'kill "${processes[@]}" 2>/dev/null || true; wait; "$new" cluster stop --dir "$work/D" >/dev/null 2>&1 || true; rm -rf "$work"' EXIT
cd "$work" || exit
upgrade() {
  "$new" cluster kill --dir D --replica "$1" --signal TERM >/dev/null
  "$new" cluster start --dir D --replica "$1" >/dev/null
}
