// SPDX-License-Identifier: BSD-3-Clause
// R38: a medium on which persisting takes long, or fails.
#include <gtest/gtest.h>

#include "core/replication/durable_state.hpp"
#include "tests/simulator/script.hpp"

namespace caisson::simtest {
namespace {

// A cluster in which every commit needs the copy of `needed`: a follower for odd seeds, else the
// leader.
struct TwoOfThree {
  TwoOfThree(uint64_t seed, bool frames) : world(options(seed, frames)), script(world) {
    leader = script.await_service();
    const auto others = script.others(leader);
    world.kill(others[1], Death::power);
    away = others[1];
    needed = seed % 2 == 1 ? others[0] : leader;
    ready = script.append_acknowledged(leader);
  }
  static WorldOptions options(uint64_t seed, bool frames) {
    WorldOptions options = quiet_world(seed);
    options.fabric.frames = frames;
    return options;
  }
  pmem::ShadowRegion& region() { return *world.machine(needed).region; }

  World world;
  Script script;
  uint8_t leader = 0, needed = 0, away = 0;
  bool ready = false;
};

Outcome slow_medium(uint64_t seed) {
  TwoOfThree cluster(seed, true);
  auto& [world, script, leader, needed, away, ready] = cluster;
  if (!ready) return conclude(world, false);
  const Term term = world.machine(leader).replica->leading();
  cluster.region().delay_steps(UINT64_MAX);
  const uint64_t first = script.append(leader);
  world.run_for(kMs / 4);
  const uint64_t second = script.append(leader);
  world.run_for(kMs / 4);
  if (script.acknowledged(first)) world.breach("R38", "acknowledged before it was persisted");
  cluster.region().delay_steps(0);
  world.run_for(2 * kMs);
  if (!script.acknowledged(second) || world.machine(leader).replica->leading() != term) {
    world.breach("LIVE", "a slow medium has cost an append or a term");
  }
  world.power_cut_all();
  return conclude(world, true);
}

TEST(Medium_R38, AppendWaitsUntilItsStepIsComplete) {
  EXPECT_GT(over_seeds(1, 20, slow_medium).constructed, 15U);
}

Outcome failing_medium(uint64_t seed) {
  TwoOfThree cluster(seed, seed % 4 >= 2);
  auto& [world, script, leader, needed, away, ready] = cluster;
  if (!ready) return conclude(world, false);
  cluster.region().fail_after(0);
  world.machine(needed).wrecked = true;
  const uint64_t append = script.append(leader);
  world.run_for(5 * kMs);
  if (script.acknowledged(append)) world.breach("R38", "a failed copy was counted");
  if (world.machine(needed).replica->status().role != replication::Role::damaged) {
    world.breach("R38", "a replica whose medium has failed takes part");
  }
  world.start(away);
  if (script.await_service() == 0) world.breach("LIVE", "one medium has stopped the log");
  world.destroy(needed);
  return conclude(world, true);
}

TEST(Medium_R38, FailureCostsOneReplicaAndItsCopyNeverCounts) {
  EXPECT_GT(over_seeds(1, 20, failing_medium).constructed, 15U);
}

// The failure meets a follower at another step each time: of a seal, a repair or its own election.
Outcome failure_in_a_failover(uint64_t seed) {
  WorldOptions options = quiet_world(seed, 5);
  options.fabric.frames = seed % 2 == 1;
  World world(options);
  Script script(world);
  add_clients(world, 2);
  const uint8_t leader = script.await_leader();
  world.run_for(2 * kMs);
  Machine& failing = world.machine(script.others(leader)[0]);
  world.kill(leader);
  failing.region->fail_after(seed / 2 % 8);
  failing.wrecked = true;
  world.run_for(20 * kMs);
  if (world.leader() == 0 || world.leader() == failing.id.value) {
    world.breach("LIVE", "no sound replica leads: " + world.describe());
  }
  const bool failed = failing.region->poisoned();
  world.power_cut_all();
  world.destroy(failing.id.value);
  return conclude(world, failed);
}

TEST(Medium_R38, FailureAtAnyStepOfAFailoverLosesNothing) {
  EXPECT_GT(over_seeds(1, 32, failure_in_a_failover).constructed, 24U);
}

TEST(Medium_R38, NoCursorIsSavedBeyondAFailedPersist) {
  pmem::ShadowRegion region({4096, 4096, 4096});
  replication::DurableState durable(region, {});
  region.fail_after(0);
  const log::Cursor end{Position{1}, Offset{128}, Term{1}, 0};
  EXPECT_EQ(durable.save_progress({end, end.position, end.position}), Code::io);
  EXPECT_EQ(durable.superblock().validated.position, Position{});
}

}  // namespace
}  // namespace caisson::simtest
