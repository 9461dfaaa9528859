# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash disable=SC2154
# scripts/check-all --ci: the checks of every change, and then the occasional ones that scripts/checks/choose names.
# The summaries of the tests end the output.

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

turn=${CAISSON_TURN:-$commits}

# Each sanitizer needs a build of its own, so a run has time for one of four.
sanitizer=asan-ubsan share=()
case $((turn % 4)) in
  0) areas=("${areas_without_threads[@]}" recipes rocksdb) ;;
  1) sanitizer=tsan areas=("${areas_with_threads[@]}" recipes) ;;
  2) areas=("${areas_with_threads[@]}") ;;
  3) areas=(simulator) share=(-I "$((turn % 3 + 1)),,3") ;;
esac
# Under a sanitizer, the tests that kill processes take minutes.
sanitized_tests() {
  finish sanitizer
  scripts/run-tests --quiet "$sanitizer" -L "$(labels "${areas[@]}")" "${share[@]}" \
    -E "$only_in_release|^recipes/Killed|^rocksdb/RocksKills"
}

# NAME OPTION…: runs scripts/test, and keeps its output for the summary.
suite() { scripts/test --quiet "${@:2}" | tee "$logs/$1"; }

small_quickstart() {
  git ls-files -z '*.md' | xargs -0 cat >"$logs/manual"
  scripts/quickstart --rdma "$logs/manual"
}

mutants() {
  local chosen
  chosen=$(tests/mutants/choose "$commits")
  # shellcheck disable=SC2086
  tests/mutants/run $chosen
}

# ---- The occasional checks. Each installs what it needs, and nothing runs beside it ----
left_out=()

occasional_models() { tests/model/run --ci; }

occasional_peers() {
  bench/peers/build build-peers
  scripts/build release micro_benchmarks
}

occasional_fuzzers() { scripts/fuzz "${CAISSON_FUZZ_SECONDS:-10}"; }

occasional_packages() {
  scripts/setup --packages
  DPKG_DEB_COMPRESSOR_LEVEL=0 scripts/package/build "$logs/debs"
  scripts/package/test "$logs/debs"
}

occasional_qualify() { scripts/guest/qualify; }

# The release build runs the other kinds of the conformance suite on the mock adapter.
occasional_adapter() {
  with_adapter '*/verbs:*/verbs_target_flush:Verbs*:TermsOnVerbs*' '*Failover*:Mirrors_R57.WithAdapters*'
}

# The handshakes of a thousand clients may take minutes, so they belong to one of the quarters.
occasional_init_setup() {
  local crowd='^recipes/Claims_S22' quarter=$((turn / 8 % 4))
  scripts/test --quiet --all --setup init -- -I "$((quarter + 1)),,4" -E "$crowd"
  ((quarter != 3)) || CAISSON_TEST_SLOWNESS=2 scripts/test --quiet --all --setup init -- -R "$crowd"
}

occasional_system() {
  local status=0 systems=(clang-22 aarch64 'newest-gcc --client') system
  read -ra system <<<"${systems[turn % 3]}"
  scripts/setup --cross
  # A download that fails or stalls says nothing about the change. The full check accepts no such gap.
  timeout 180 tests/systems/fetch "${system[0]}" </dev/null || status=$?
  if ((status == 77 || status == 124)); then
    left_out+=("${system[0]}, whose packages could not be downloaded")
    return
  fi
  ((status == 0)) || return "$status"
  tests/systems/build "${system[@]}"
  sync  # or elections would wait for the files of the build
  build/tests/own_network tests/systems/client "${system[0]}"
  [[ ${system[0]} != clang-22 ]] || build/tests/own_network tests/systems/engine clang-22
}

# A run has 90 minutes, and on a slow machine one of these checks may take 12.
last_start_s=$((75 * 60))
occasional_checks() {
  local name
  for name in $occasional; do
    if ((SECONDS > last_start_s)); then
      left_out+=("$name, for want of time")
    else
      sync  # or elections would wait for the files of the last check
      check "$name" "occasional_${name//-/_}"
    fi
  done
}

check 'set up' scripts/setup --tidy --machines-with-faults --machines-with-sshd
base=$(scripts/changes --base)
occasional=$(scripts/checks/choose "$turn")
echo "The change: $(git rev-list --count "$base..HEAD") commits and $(scripts/changes | wc -l) files since ${base:0:8} (.ci/base)"
echo "The occasional checks: ${occasional//$'\n'/ }"
check 'build for the quick suite' scripts/build release quick_tests
start sanitizer scripts/build "$sanitizer" own_network "${areas[@]/#/test_}"
start tidy scripts/tidy --turn "$commits"
check 'the quick suite' suite quick
check 'the rest of the build' scripts/build release
check 'the slow tests' suite slow --slow
check 'RDMA on three virtual machines' small_quickstart
check 'campaign' campaign 1 250 100 100
check "the operator's campaign" operations --minutes 3 --steps 3
check "tests under $sanitizer" sanitized_tests
check 'clang-tidy' finish tidy
check 'mutants' mutants
occasional_checks
((${#left_out[@]} == 0)) || printf 'SKIPPED: %s. scripts/check-all has its step\n' "${left_out[@]}"
for tests in slow quick; do
  printf '\n== the %s tests, at the end of %d s\n' "$tests" "$SECONDS"
  sed -n '/^The quick suite has left out/q; /^[0-9]*% tests passed/,$p' "$logs/$tests"
done
