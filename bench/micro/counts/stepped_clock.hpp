// SPDX-License-Identifier: BSD-3-Clause
// Time that passes only when the program says so. The engine's timers then do the same work in
// every run, however slow callgrind or the machine is. Other threads keep the real time.
#pragma once

#include <cstdint>

namespace caisson::bench {

// Before the first engine: makes engines ask clock_gettime() instead of the processor's counter.
[[nodiscard]] bool take_over_clock();
// From the first call on, this thread's monotonic time moves only by these steps.
void step_clock(uint64_t ns);
// Until it is called with null, each reading adds the result of `ahead_ns` to these steps.
void drive_clock(uint64_t (*ahead_ns)());
void release_clock();

}  // namespace caisson::bench
