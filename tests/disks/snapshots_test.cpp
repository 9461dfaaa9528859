// SPDX-License-Identifier: BSD-3-Clause
// The snapshots of recipes on slow disks.
#include "caisson/interrupt.hpp"
#include "caisson/recipes/map.hpp"
#include "tests/disks/kernel.hpp"

namespace caisson::engine_test {
namespace {

// Each flush takes longer than the pause between two checks for an interrupt.
TEST(SlowDisks_R70, InterruptSparesASnapshotThatMakesProgress) {
  g_kernel.flush_us = 1;
  Led led(on_disks(1));
  Log& log = led.cluster.log(led.leader);
  recipes::Map map = must(recipes::Map::open(log, {.timeout_ns = kPatienceNs}));
  must(map.put("key", "value"));
  const Position command = log.marks().committed;
  g_kernel.flush_us = 30'000;
  const auto trimmed = [&] { return map.poll() && log.marks().trimmed >= command; };
  // On a busy machine, the interrupt may come before an attempt has begun.
  for (int i = 0; i < 10 && !trimmed(); ++i) {
    const InterruptScope scope([] { return true; });
    (void)map.snapshot();
  }
  g_kernel.flush_us = 1;
  EXPECT_TRUE(led.cluster.until(trimmed, 20 * kSecondNs));
}

}  // namespace
}  // namespace caisson::engine_test
