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

TEST_F(Removal_R72, ReplicaThatStoodStillMayReplaceAnotherOneLater) {
  ASSERT_TRUE(script_.append_acknowledged(1));
  world_.run_for(3 * kMs);
  ASSERT_EQ(world_.change({.remove = just(ReplicaId{3})}), Code::ok);
  world_.run_for(20 * kMs);
  script_.release_all(1);
  world_.run_for(20 * kMs);
  EXPECT_EQ(world_.change({.add = just(ReplicaId{3}), .remove = just(ReplicaId{2})}), Code::ok);
  EXPECT_TRUE(ends_without_replica_2());
}

// In even seeds the lead moves, too, so that the replica has not even promised the present term.
Outcome misses_its_removal(uint64_t seed) {
  World world(seed % 4 < 2 ? quiet_world(seed) : quiet_machines(seed));
  Script script(world);
  const uint8_t first = script.await_rest();
  if (first == 0) return conclude(world);
  const std::vector<uint8_t> followers = script.others(first);
  const ReplicaSet removed = just(ReplicaId{followers[0]});
  world.isolate(followers[0]);
  EXPECT_EQ(world.change({.remove = removed}), Code::ok);
  world.run_for(20 * kMs);
  if (seed % 2 == 0) {
    EXPECT_EQ(world.hand_over(followers[1]), Code::ok);
    world.run_for(20 * kMs);
  }
  script.reconnect(followers[0]);
  world.run_for(20 * kMs);
  const bool unheard = world.change({.add = removed}) == Code::not_found;
  if (!world.run_until([&] { return world.change({.add = removed}) == Code::ok; }, 5 * kMs))
    world.breach("LIVE", "a replica that runs cannot be added: " + world.describe());
  return conclude(world, unheard);
}

TEST(MissedRemoval_R72, ReplicaCanBeAddedAgain) {
  EXPECT_GT(over_seeds(1, 16, misses_its_removal).constructed, 4U);
}

TEST(RemovalOnDisks_R72, IsRefusedWhileARemainingVoterIsNotAttached) {
  WorldOptions options = quiet_machines(1);
  options.disk.fails_after_ns = 1'000 * kMs;
  World world(options);
  Script script(world);
  const uint8_t first = script.await_rest();
  ASSERT_NE(first, 0);
  world.machine(first).disk->hang_until(world.now() + 100 * kMs);
  ASSERT_TRUE(script.append_acknowledged(first));
  const uint8_t second = script.await_successor(first);
  ASSERT_NE(second, 0);
  world.run_for(10 * kMs);
  const ReplicaId third{static_cast<uint8_t>(1 + 2 + 3 - first - second)};
  EXPECT_EQ(world.change({.remove = just(third)}), Code::no_quorum);
  expect_sound(conclude(world), 1);
}

// The removal comes before the leader can know of the hang. Then three rings of appends pass.
Outcome disk_hangs_at_a_removal(uint64_t seed, bool of_leader) {
  World world(machines_for_a_hung_disk(seed));
  Script script(world);
  const uint8_t first = script.await_rest();
  if (first == 0) return conclude(world);
  const std::vector<uint8_t> followers = script.others(first);
  const uint8_t removed = followers[0];
  world.machine(of_leader ? first : followers[1]).disk->hang_until(world.now() + 500 * kMs);
  EXPECT_EQ(world.change({.remove = just(ReplicaId{removed})}), Code::ok);
  script.pass_three_rings(removed);
  return conclude(world);
}

TEST(RemovalOnDisks_R72, HungDiskOfTheLeaderStopsNothing) {
  over_seeds(1, 6, [](uint64_t seed) { return disk_hangs_at_a_removal(seed, true); });
}

TEST(RemovalOnDisks_R72, HungDiskOfAFollowerStopsNothing) {
  over_seeds(1, 6, [](uint64_t seed) { return disk_hangs_at_a_removal(seed, false); });
}

}  // namespace
}  // namespace caisson::simtest
