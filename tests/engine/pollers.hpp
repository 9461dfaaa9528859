// SPDX-License-Identifier: BSD-3-Clause
// For tests of the way in which pollers wait.
#pragma once

#include <nlohmann/json.hpp>

#include "core/threads/waiting.hpp"
#include "tests/engine/engine_cluster.hpp"
#include "transport/shm/asymmetric_fence.hpp"

namespace caisson::engine_test {

// False if the kernel lacks futex_waitv() or membarrier().
inline bool pollers_can_sleep() {
  threads::ParkingPlace place;
  place.announce_sleep(transport::WokenBy::any_news);
  return place.sleep_on({}, 1) && transport::shm::heavy_half_available();
}

// For tests that need pollers which sleep until there is news.
class SleepingPollers : public testing::Test {
 protected:
  void SetUp() override {
    if (why_not_one_machine() != nullptr) {
      GTEST_SKIP() << "adapters wake no poller";
    }
    if (!pollers_can_sleep())
      GTEST_SKIP() << "this kernel has no futex_waitv() or membarrier(): pollers nap";
  }
};

// A counter in the status of the first poller of replica `id`.
inline uint64_t poller_count(Cluster& cluster, int id, const char* counter) {
  return nlohmann::json::parse(cluster.engine(id).status_json())["pollers"][0][counter];
}

}  // namespace caisson::engine_test
