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
  engine::ParkingPlace place;
  place.lie_down(transport::Rest::sleep);
  return place.sleep_on({}, 1) && transport::shm::heavy_half_available();
}

// A counter in the status of the first poller of replica `id`.
inline uint64_t poller_count(Cluster& cluster, int id, const char* counter) {
  return nlohmann::json::parse(cluster.engine(id).status_json())["pollers"][0][counter];
}

}  // namespace caisson::engine_test
