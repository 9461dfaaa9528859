// SPDX-License-Identifier: BSD-3-Clause
// The process between `caisson lock` and its program. It adopts every process that the program
// leaves behind, and ends them all on time. It has nothing else to do, so it is on time also while
// `caisson lock` hangs, is stopped, or has been killed.
//
// Its channel brings the time of SIGTERM, as a uint64_t of lease_clock_ns(), and takes GuardReport.
// SIGTERM also follows the end of the program. At the end of the channel, SIGKILL comes at once.
#pragma once

#include <sys/types.h>

#include <cstdint>

#include "base/clock.hpp"

namespace caisson::tools {

// Other machines time a lease also while this one is suspended.
inline uint64_t lease_clock_ns() { return monotonic_ns(CLOCK_BOOTTIME); }

struct GuardReport {
  enum class Kind : int {
    ready,    // `value` is the process group of the program
    failed,   // the guard cannot start; `value` is the errno
    changed,  // the program has stopped or ended; `value` is the status of waitpid()
    fired,    // the time of SIGTERM has come
    gone,     // all processes have ended
  };
  Kind kind = Kind::failed;
  int value = 0;
};

// Call it in a child of fork(), which becomes the guard. Returns in a child of that guard, which
// has a process group of its own, and dies with the guard. SIGKILL follows SIGTERM after
// `grace_ns`.
void fork_below_guard(int channel, uint64_t grace_ns);
// Returns only if the arguments of main() are not those of a guard.
void run_if_lease_guard(int argc, const char* const* argv);

}  // namespace caisson::tools
