// SPDX-License-Identifier: BSD-3-Clause
#include "bench/micro/counts/stepped_clock.hpp"

#include <sys/syscall.h>
#include <unistd.h>

#include <ctime>

#include "core/threads/clock.hpp"

namespace caisson::bench {

namespace {

constexpr uint64_t kSecondNs = 1'000'000'000;
constexpr uint64_t kReadingsPerJump = 64;

thread_local uint64_t stepped_ns = 0;  // 0: the real time counts
thread_local uint64_t readings = 0;    // during the calibration; 0: it is over
thread_local uint64_t (*driver)() = nullptr;

}  // namespace

// The engine does not trust the processor's counter if the clock is no further after its
// calibration than before. So the clock stands still, apart from the jump that ends the
// calibration.
bool take_over_clock() {
  step_clock(0);
  readings = 1;
  const bool taken = !threads::FastClock::instance().invariant();
  readings = 0;
  release_clock();
  return taken;
}

void step_clock(uint64_t ns) {
  if (timespec now{}; stepped_ns == 0 && clock_gettime(CLOCK_MONOTONIC, &now) == 0)
    stepped_ns = static_cast<uint64_t>(now.tv_sec) * kSecondNs + static_cast<uint64_t>(now.tv_nsec);
  stepped_ns += ns;
}

void drive_clock(uint64_t (*ahead_ns)()) { driver = ahead_ns; }

void release_clock() { stepped_ns = 0; }

}  // namespace caisson::bench

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
int clock_gettime(clockid_t clock, timespec* now) noexcept {
  using namespace caisson::bench;  // NOLINT(google-build-using-namespace)
  if (stepped_ns == 0 || clock != CLOCK_MONOTONIC)
    return static_cast<int>(::syscall(SYS_clock_gettime, clock, now));
  const uint64_t ns = stepped_ns + (driver != nullptr ? driver() : 0) +
                      (readings != 0 && ++readings % kReadingsPerJump == 0 ? kSecondNs : 0);
  *now = {static_cast<time_t>(ns / kSecondNs), static_cast<long>(ns % kSecondNs)};
  return 0;
}
