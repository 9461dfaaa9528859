// SPDX-License-Identifier: BSD-3-Clause
// R62: a voter that is away stops nothing. R63: a fault of one plane moves the lead.
#include <gtest/gtest.h>

#include "tests/simulator/script.hpp"

namespace caisson::simtest {
namespace {

WorldOptions mending(WorldOptions o) {
  o.demotes_absent = o.moves_lead = true;
  return o;
}

Outcome voter_is_away(uint64_t seed) {
  WorldOptions o = mending(quiet_world(seed));
  o.ring_bytes = 128 * 1024;
  World world(o);
  Script script(world);
  const uint8_t first = script.await_service();
  if (first == 0) return conclude(world);
  const uint8_t away = script.others(first)[0];
  world.kill(away);
  ClientOptions load;
  load.client = 1;
  load.appends = 1600;  // of 1,000 bytes on average: more than ten rings
  load.payload_max = 2000;
  load.pace_ns = 10 * kUs;
  add_clients(world, 1, load);
  if (!world.run_until([&] { return world.machine(first).shown > load.appends; }, 500 * kMs))
    world.breach("LIVE", "a voter that is away stops the log: " + world.describe());
  if (!world.view().away.has(ReplicaId{away})) world.breach("R9", "the voter is not marked away");
  world.kill(first);
  world.start(first);
  world.start(away);
  const auto whole = [&] { return world.view().settled() && world.view().voters.count() == 3; };
  if (!world.run_until(whole, 300 * kMs))
    world.breach("LIVE", "no vote returns: " + world.describe());
  return conclude(world);
}

TEST(Absence_R62, TenRingsPassAndTheVoteReturns) {
  EXPECT_GT(over_seeds(1, 10, voter_is_away).elections, 10U);
}

// The leader is lost for good after the first view of a demotion, and the absent voter returns. If
// the successor went on with that demotion, the log would need the lost leader.
Outcome leader_is_lost_in_a_demotion(uint64_t seed) {
  WorldOptions o = mending(quiet_machines(seed));
  o.ring_bytes = 128 * 1024;
  World world(o);
  Script script(world);
  const uint8_t first = script.await_rest();
  if (first == 0) return conclude(world);
  const auto others = script.others(first);
  const ReplicaId away{others[0]};
  world.kill(away.value);
  ClientOptions load;
  load.payload_max = 2000;
  load.all_permille = 0;
  add_clients(world, 1, load);
  const auto demotes = [&] {
    return world.machine(others[1]).replica->status().membership.leaving.has(away);
  };
  const bool begun = world.run_until(demotes, 50 * kMs);
  world.kill(first, Death::power);
  world.start(away.value);
  const uint64_t before = world.committed_max();
  if (!world.run_until([&] { return world.committed_max() > before + 200; }, 100 * kMs))
    world.breach("LIVE", "two of three voters do not serve: " + world.describe());
  return conclude(world, begun);
}

TEST(Absence_R62, DemotionIsWithdrawnIfTheRemainingVotersCannotCommit) {
  EXPECT_GE(over_seeds(1, 6, leader_is_lost_in_a_demotion).constructed, 6U);
}

TEST(Absence_R62, EveryInvariantHoldsOnEveryBadDay) {
  over_seeds(1, 40, [](uint64_t seed) { return swarm_run_in(mending(swarm_world(seed)), seed); });
}

Outcome leader_loses_control_links(uint64_t seed) {
  World world(mending(quiet_world(seed)));
  Script script(world);
  const uint8_t id = script.await_service();
  if (id == 0) return conclude(world);
  for (const uint8_t other : script.others(id)) {
    world.cut(id, other, false, true);
    world.cut(other, id, false, true);
  }
  if (script.await_successor(id) == 0) world.breach("LIVE", "an unreachable leader stays");
  world.heal();
  return conclude(world);
}

TEST(PartialFaults_R63, UnreachableLeaderIsReplaced) {
  over_seeds(1, 10, leader_loses_control_links);
}

// R28 holds with it.
Outcome all_lose_control_links(uint64_t seed) {
  World world(mending(quiet_world(seed)));
  Script script(world);
  const uint8_t id = script.await_service();
  if (id == 0) return conclude(world);
  world.run_for(2 * kMs);
  for (const uint8_t from : world.ids()) {
    for (const uint8_t to : script.others(from)) world.cut(from, to, false, true);
  }
  world.run_for(30 * kMs);
  if (!script.append_acknowledged(id)) world.breach("LIVE", "appends need the control plane");
  world.heal();
  return conclude(world);
}

TEST(PartialFaults_R63, LeaderStaysIfNobodyIsReachable) {
  over_seeds(1, 10, all_lose_control_links);
}

}  // namespace
}  // namespace caisson::simtest
