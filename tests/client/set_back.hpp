// SPDX-License-Identifier: BSD-3-Clause
// Sets the log of a cluster back, as a recovery does.
#pragma once

#include "core/engine/recovery/engine_recovery.hpp"
#include "tests/client/served_cluster.hpp"

namespace caisson::engine_test {

// Replica 3 misses what `lose` appends, and then goes on alone.
inline void set_back(Cluster& cluster, const std::function<void()>& lose) {
  const Position held = cluster.log(cluster.leader()).tail();
  ASSERT_EQ(cluster.log(3).wait_for(held, kPatienceNs), Code::ok);
  cluster.close(3);
  ASSERT_NE(cluster.leader(), 0);
  lose();
  for (const int id : {1, 2}) {
    cluster.close(id);
    std::filesystem::remove_all(cluster.home(id));
  }
  const EngineOptions survivor = cluster.options(3);
  must(engine::recover_log(survivor, survivor.logs[0], just(replica(1)) | just(replica(2))));
  cluster.open(3);
  ASSERT_EQ(cluster.leader(), 3);
}

}  // namespace caisson::engine_test
