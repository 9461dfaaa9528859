# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash disable=SC2154
# scripts/check-all --ci: the short form of the steps, side by side where that saves time. It has 60 minutes on two
# cores. Only mutants give way if it is late. The summary of the tests ends the output.
minutes=60

logs=$(mktemp -d)
declare -A beside=()
# Ends only the programs that this script has started.
clean_up() {
  for process in "${beside[@]}"; do kill -- "-$process" 2>/dev/null || true; done
  rm -rf "$logs"
}
trap clean_up EXIT

# TITLE COMMAND…
check() {
  local started=$SECONDS
  printf '\n== %s\n' "$1"
  "${@:2}"
  printf '== %s: %d s; %d s in all\n' "$1" $((SECONDS - started)) "$SECONDS"
}

# NAME COMMAND…: runs a program beside the next checks, in a session of its own. It gets only the time in which a core
# would be idle. The kernel shares a core evenly between sessions, unless their group is niced.
start() {
  # shellcheck disable=SC2016
  setsid chrt --idle 0 sh -c '{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec "$@"' sh "${@:2}" \
    >"$logs/$1" 2>&1 </dev/null &
  beside[$1]=$!
}
# NAME: waits for that program, and prints its output.
finish() {
  local status=0
  wait "${beside[$1]}" || status=$?
  unset "beside[$1]"
  cat "$logs/$1"
  return "$status"
}

# Each sanitizer needs a build of its own, so there is time for one of four turns. The release build replays the fuzzers'
# seeds in every turn.
turn=$((${CAISSON_TURN:-$commits} % 4)) sanitizer=asan-ubsan share=()
case $turn in
  0) areas=("${areas_without_threads[@]}" recipes rocksdb) ;;
  1) sanitizer=tsan areas=("${areas_with_threads[@]}" recipes) ;;
  2) areas=("${areas_with_threads[@]}") ;;
  3) areas=(simulator) share=(-I "$((commits % 3 + 1)),,3") ;;
esac
targets=(own_network "${areas[@]/#/test_}")
[[ $sanitizer == tsan ]] || targets+=(fuzzers)
# Under a sanitizer, the tests that kill processes take minutes.
sanitized_tests() {
  finish sanitizer
  scripts/run-tests --quiet "$sanitizer" -L "$(labels "${areas[@]}")" "${share[@]}" \
    -E "$only_in_release|^recipes/Killed|^rocksdb/RocksKills"
}

# Each turn also builds for one other system (tests/systems).
case $turn in
  0) system=(clang-22) ;;
  2) system=(newest-gcc --client) ;;
  *) system=(aarch64) ;;
esac
# A download that fails or stalls says nothing about the change. The full check accepts no such gap.
unfetched=''
fetch_system() {
  local status=0
  timeout 180 tests/systems/fetch "${system[0]}" </dev/null || status=$?
  ((status == 77 || status == 124)) || return "$status"
  unfetched="SKIPPED: ${system[0]}, whose packages could not be downloaded. Run scripts/check-all ${system[0]}"
}
start_system() { [[ -n $unfetched ]] || start system tests/systems/build "${system[@]}"; }
other_system() {
  if [[ -n $unfetched ]]; then echo "$unfetched" && return; fi
  finish system
  sync  # or elections would wait for the files of the build
  build/tests/own_network tests/systems/client "${system[0]}"
  [[ ${system[0]} != clang-22 ]] || build/tests/own_network tests/systems/engine clang-22
}

release_tests() { scripts/test --quiet | tee "$logs/release"; }

# Elections wait for the disk, so nothing else may write meanwhile.
# The handshakes of a thousand clients may take minutes, so they belong to the turn with the shortest sanitized tests.
tests_as_init() {
  local crowd='^recipes/Claims_S22'
  scripts/test --quiet --setup init -- -I "$((turn + 1)),,4" -E "$crowd"
  ((turn != 3)) || CAISSON_TEST_SLOWNESS=2 scripts/test --quiet --setup init -- -R "$crowd"
}

# Their test runs clusters with the default time limits, which keep no leader in the time that other checks leave.
installed_packages() {
  finish packages
  scripts/package/test "$logs/debs"
  sync  # or the disk would still be busy with its tree during the tests on disks
}

small_quickstart() {
  git ls-files -z '*.md' | xargs -0 cat >"$logs/manual"
  scripts/quickstart --rdma "$logs/manual"
}

# A mutant that begins in time may take some minutes.
mutants() {
  local chosen
  chosen=$(tests/mutants/choose "$commits")
  # shellcheck disable=SC2086
  tests/mutants/run --seconds $(((minutes - 4) * 60 - SECONDS)) $chosen
}

# No package is installed later, while other programs run. The turn without fuzzers builds the loads of other logs.
uses=(--packages --tidy --machines-with-faults --machines-with-sshd --cross)
[[ $sanitizer != tsan ]] || uses+=(--peers)
check 'set up' scripts/setup "${uses[@]}"
check "packages of ${system[0]}" fetch_system
base=$(scripts/changes --base)
echo "The change: $(git rev-list --count "$base..HEAD") commits and $(scripts/changes | wc -l) files since ${base:0:8} (.ci/base)"
check 'build' scripts/build release
start sanitizer scripts/build "$sanitizer" "${targets[@]}"
start models tests/model/run --ci
start tidy scripts/tidy --turn "$commits"
[[ $sanitizer != tsan ]] || start peers bench/peers/build build-peers
check 'tests in release' release_tests
start_system
check 'RDMA on three virtual machines' small_quickstart
check 'bench qualify over ssh and SoftRoCE' scripts/guest/qualify
# The release build runs the other kinds of the conformance suite on the mock adapter.
check 'fabric and engine on SoftRoCE' with_adapter '*/verbs:*/verbs_target_flush:Verbs*:TermsOnVerbs*' \
  '*Failover*:Mirrors_R57.WithAdapters*'
check 'campaign' campaign 1 250 100 100
check "the operator's campaign" operations --minutes 3 --steps 3
# The packages configure the release build, so nothing else may build there meanwhile.
DPKG_DEB_COMPRESSOR_LEVEL=0 start packages scripts/package/build "$logs/debs"
check 'models' finish models
check "tests under $sanitizer" sanitized_tests
[[ $sanitizer == tsan ]] || check 'every fuzzer' scripts/fuzz "${CAISSON_FUZZ_SECONDS:-10}"
[[ $sanitizer != tsan ]] || check 'the loads of other logs' finish peers
check 'packages' installed_packages
check 'clang-tidy' finish tidy
check "on ${system[*]}" other_system
check 'tests on TCP, TLS, disks and archives' tests_as_init
check 'mutants' mutants
[[ -z $unfetched ]] || echo "$unfetched"
printf '\n== the tests in release, at the end of %d s\n' "$SECONDS"
sed -n '/^[0-9]*% tests passed/,$p' "$logs/release"
