# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
# The steps of scripts/check-all. Each builds what it needs, so that it can run by itself.

# Seeds and shares differ with every commit.
commits=$(git rev-list --count HEAD)

labels() { (IFS='|' && echo "^($*)\$"); }
areas_without_threads=(core health wire config base pmem transport feed catalogue)
areas_with_threads=(shm links engine client changes)
# These need the program caisson, or a thousand clients.
only_in_release='^health/faults_test$|^recipes/(examples|sqlite_store)_test$|^rocksdb/programs_test$|^rocksdb/RocksBackup|^recipes/Claims_S22'

# PRESET AREA…: builds and runs the tests of these areas under a sanitizer. Debian's RocksDB is not built for TSan.
sanitized() {
  local areas=("${@:2}")
  scripts/build "$1" own_network "${areas[@]/#/test_}"
  scripts/run-tests --quiet "$1" -L "$(labels "${areas[@]}")" -E "$only_in_release"
}

# FABRIC-FILTER ENGINE-FILTER: these tests, in a virtual machine with a software RDMA adapter.
with_adapter() {
  scripts/build release test_transport test_engine
  scripts/guest/own
  # shellcheck disable=SC2016
  scripts/guest/run --own --seconds 3600 -- bash -c 'test -e /sys/class/infiniband/rxe0 &&
    /build/tests/test_transport --gtest_brief=1 "--gtest_filter=$0" &&
    CAISSON_TEST_VERBS=10.77.0.1 CAISSON_SOURCE_DIR=/source /build/tests/test_engine --gtest_brief=1 "--gtest_filter=$1"' "$@"
}

# MINUTES DAYS DAYS DAYS: random days of the simulator; then so many on the message fabric, whose seeds begin at 10^12,
# so many with ordered connections and disks, whose seeds begin at 2 * 10^12, and so many with archives, too.
campaign() {
  local first=$((commits * 1000000 + 1)) days
  scripts/campaign --seeds "$first..$((first + 999999))" --minutes "$1" -- --checker build/bin/caisson-check
  for days in "${@:2}"; do
    first=$((first + 10 ** 12))
    build/bin/caisson-sim --seeds "$first..$((first + days))" --jobs "$(nproc)"
  done
}

# OPTION…: the operator's campaign, with the seeds of this commit.
operations() { tests/operations/campaign --seeds "$((commits * 1001))..$((commits * 1001 + 1000))" "$@"; }

over_dpdk() {
  scripts/build release
  CAISSON_TEST_DPDK=af_packet scripts/ethernet scripts/run-tests --quiet release -L '^engine$'
}

# SYSTEM
on_system() {
  scripts/build release caisson_cli
  tests/systems/build "$1"
  tests/systems/client "$1" --all
  [[ $1 == aarch64 ]] || tests/systems/engine "$1"
}

archive_in_debian_13() {
  local made
  scripts/build release caisson_cli
  made=$(scripts/package/archive)
  scripts/package/test-archive "${made%%$'\n'*}" 13
}

# The benchmarks only have to run here, and so are brief.
python_benchmarks() (
  local work
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  scripts/build release
  bench/peers/setup "$work"
  python/build --tree "$work"
  export PATH=$PWD/build/bin:$PATH PYTHONPATH=$work LD_LIBRARY_PATH=$PWD/build/lib
  bench/python --rounds 1 --redis "$work/redis-server"
  bench/changes --dir /var/tmp --only create,grow,resize
)

micro_benchmarks() {
  scripts/setup --counts
  bench/micro/compare
  bench/micro/compare --counts
}

step tests 'every test, in a release build' 'scripts/test --quiet --all'
step init-setup 'the suites on TCP, TLS, disks and archives' 'scripts/test --quiet --all --setup init'
step quickstart 'the main job on this machine' 'scripts/build release caisson_cli; scripts/quickstart'
step quickstart-rdma 'the main job over RDMA, on three virtual machines' 'scripts/build release caisson_cli; scripts/quickstart --rdma'
step format 'the formatter changes nothing' 'scripts/setup; scripts/format --check'
step separate 'each source compiles by itself' 'scripts/build separate'
step tidy 'clang-tidy on all sources that have to be clean' 'scripts/tidy --clean'
step models 'the models of the protocol' 'scripts/setup; tests/model/run'
step campaign 'random days of the simulator, and rounds with processes' 'campaign 20 20000 10000 10000'
step asan 'tests under ASan and UBSan' \
  'sanitized asan-ubsan "${areas_without_threads[@]}" "${areas_with_threads[@]}" recipes rocksdb simulator'
step fuzzers 'every fuzzer for a minute' 'scripts/fuzz "${CAISSON_FUZZ_SECONDS:-60}"'
step tsan 'tests under TSan' 'sanitized tsan "${areas_with_threads[@]}" recipes'
step coverage 'the tests run 90 % of the lines of core/, and 80 % of its branches' 'scripts/coverage --least 90,80'
for part in {1..8}; do step "mutants-$part" 'an eighth of the mutants' "tests/mutants/run --part $part/8"; done

step adapter 'fabric and engine on SoftRoCE, in a virtual machine' "with_adapter '*/verbs*:Verbs*:TermsOnVerbs*' '-Dpdk*'"
step rdma-suites 'the same with RDMA FLUSH and NVDIMMs, and the benchmark' scripts/guest/suites
step rdma-qualify 'bench qualify over ssh, on three virtual machines' scripts/guest/qualify
step rdma-terms '70,000 terms on one adapter' scripts/guest/terms
step rdma-faults 'faults of three virtual machines with RDMA and NVDIMMs' scripts/guest/scenarios
step rdma-disks 'the same with disks' 'scripts/guest/scenarios --disks; scripts/guest/scenarios --disks --without-fdatasync'
step tcp-faults 'the same over TCP' 'scripts/guest/scenarios --tcp; scripts/guest/scenarios --without-fdatasync'
step dpdk-faults 'the same over DPDK, with NVDIMMs' 'scripts/guest/scenarios --dpdk'
step dpdk 'the engine over DPDK' over_dpdk
step restart 'a cluster on one machine that loses its power' 'scripts/build release caisson_cli; scripts/guest/restart'
step health 'the health under faults, on TCP and DPDK' \
  'scripts/build release caisson_cli caisson_dpdk; tests/health/faults tcp; tests/health/faults dpdk'
step operations "the operator's campaign, for two hours" 'tests/operations/check; operations --minutes 120'

step last-release 'nodes of the last release, and a rolling upgrade' \
  'tests/released/neighbours; tests/released/rolling; tests/released/catalogue'
step last-release-operations "the operator's campaign beside an upgrade, for half an hour" \
  'tests/released/operations --seeds "$((commits * 1001))..$((commits * 1001 + 1000))" --minutes 30 --steps 3'
step last-release-rdma 'idle nodes of the last release over RDMA' tests/released/neighbours-rdma
step packages 'the packages and FetchContent, in a bare Debian 12' 'scripts/package/test --fetch'
step service 'the packaged service in a virtual machine' scripts/package/test-service
for debian in 12 13; do
  step "debian-$debian" "the commands of the README in a bare Debian $debian" "scripts/bare $debian"
done
step archive-13 'the archive with the program, in a bare Debian 13' archive_in_debian_13
step newest-gcc 'the newest GCC, CMake and libraries of conda-forge' 'rm -rf build-systems/newest-gcc; on_system newest-gcc'
step clang-22 "clang and the libraries of Debian 13, without PMDK and rdma-core" 'on_system clang-22'
step aarch64 'the light client and Python for aarch64, under qemu-user' 'on_system aarch64'

step bench-rdma 'the benchmark of three virtual machines' scripts/guest/bench
step bench-dpdk 'the benchmark over DPDK' 'scripts/bench-dpdk --seconds 1'
step bench-peers 'the comparison with other logs' \
  'bench/peers/run --seconds 0.3 --rounds 1; bench/peers/run --seconds 1 --rounds 1 --disk /var/tmp'
step bench-micro 'the hot functions, and the counts of an append' micro_benchmarks
step bench-python 'the Python package beside Redis, and changes under load' python_benchmarks
