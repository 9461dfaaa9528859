// SPDX-License-Identifier: BSD-3-Clause
// The removal of a sound voter stops no log, while another voter runs and persists nothing (R72).
#include <gtest/gtest.h>

#include "tests/simulator/script.hpp"

namespace caisson::simtest {
namespace {

// Replica 1 leads. Replica 3 answers, and gets no entries.
class Removal_R72 : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(script_.make_leader(1) && script_.append_acknowledged(1));
    world_.run_for(2 * kMs);
    world_.fabric().hold(ReplicaId{1}, ReplicaId{3}, script_.tail(1));
  }
  void TearDown() override { expect_sound(conclude(world_), 1); }
  Code remove_replica_2() { return world_.change({.remove = just(ReplicaId{2})}); }
  bool ends_without_replica_2() {
    return world_.run_until(
        [&] { return world_.view().settled() && !world_.view().voters.has(ReplicaId{2}); },
        20 * kMs);
  }

  World world_{quiet_world(1)};
  Script script_{world_};
};

TEST_F(Removal_R72, WaitsUntilTheRemainingVotersHavePersistedIt) {
  ASSERT_EQ(remove_replica_2(), Code::ok);
  world_.run_for(kMs);
  EXPECT_FALSE(world_.view().joint());
  EXPECT_TRUE(script_.append_acknowledged(1));
  script_.release_all(1);
  EXPECT_TRUE(ends_without_replica_2());
}

TEST_F(Removal_R72, IsRefusedWhileARemainingVoterStandsStill) {
  ASSERT_TRUE(script_.append_acknowledged(1));
  world_.run_for(3 * kMs);
  EXPECT_EQ(remove_replica_2(), Code::no_quorum);
  script_.release_all(1);
  world_.run_for(kMs);
  EXPECT_EQ(remove_replica_2(), Code::ok);
  EXPECT_TRUE(ends_without_replica_2());
}

}  // namespace
}  // namespace caisson::simtest
