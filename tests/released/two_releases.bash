# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash disable=SC2034,SC2154
# For scripts that run a cluster D with nodes of this tree and of `release`, by default the last one. Builds the
# programs `old` and `new`, and the targets in `also` of both. Ends in an empty directory.
cd "$(dirname "${BASH_SOURCE[0]}")/../.." || exit
source tests/released/last.bash
source tests/support/patience.bash
: "${release:=$last_release}"
root=$PWD tree=$PWD/build-$release
new=$root/build/bin/caisson old=$tree/build/bin/caisson
scripts/build release caisson_cli caisson_c "${also[@]}"
built=$tree/built-${also[*]}
if [[ ! -e $built ]]; then
  scripts/setup --releases
  mkdir -p "$tree"
  git archive "$release" | tar -x -C "$tree"
  # Unoptimised, and with the largest headers precompiled, because the first release builds slowly.
  [[ $release != 460d687 ]] ||
    echo 'target_precompile_headers(caisson_tools PRIVATE <CLI/CLI.hpp> <nlohmann/json.hpp> <filesystem> <thread>)
    target_precompile_headers(caisson_engine PRIVATE <nlohmann/json.hpp> <filesystem> <thread> <tl/expected.hpp>)' >>"$tree/CMakeLists.txt"
  { cmake -G Ninja -S "$tree" -B "$tree/build" -DCMAKE_BUILD_TYPE=None -DCMAKE_CXX_COMPILER=clang++ -DCMAKE_CXX_FLAGS=-w \
      -DCAISSON_BUILD_TESTS=OFF -DCAISSON_BUILD_BENCH="${also[0]:+ON}" -DCMAKE_CXX_COMPILER_LAUNCHER=env &&
      cmake --build "$tree/build" --target "${also[@]}" caisson_cli; } >"$tree/log" 2>&1 || { tail -n 40 "$tree/log" >&2; exit 1; }
  touch "$built"
fi

work=$(mktemp -d)
processes=()
trap 'kill "${processes[@]}" 2>/dev/null || true; wait; "$new" cluster stop --dir "$work/D" >/dev/null 2>&1 || true; rm -rf "$work"' EXIT
cd "$work" || exit
export LD_LIBRARY_PATH=$root/build/lib
upgrade() {
  "$new" cluster kill --dir D --replica "$1" --signal TERM >/dev/null
  "$new" cluster start --dir D --replica "$1" >/dev/null
}
