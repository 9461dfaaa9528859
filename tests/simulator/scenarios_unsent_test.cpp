// SPDX-License-Identifier: BSD-3-Clause
// P12: a bit flips in the leader's memory before the entry is sent, on fabrics whose followers
// store the bytes themselves.
#include <gtest/gtest.h>

#include "tests/simulator/fabric/sim_frames.hpp"
#include "tests/simulator/script.hpp"

namespace caisson::simtest {
namespace {

// Ordered connections and disks, as with `tcp`, or datagrams and memory, as with `dpdk`.
WorldOptions storing_followers(uint64_t seed, uint8_t replicas = 3) {
  WorldOptions options = seed % 2 == 0 ? quiet_machines(seed) : quiet_world(seed);
  options.fabric.frames = true;
  options.replicas = replicas;
  options.trims = false;
  return options;
}

// Appends an entry of 100 bytes, in whose header or payload a bit flips.
uint64_t append_with_a_flip(World& world, Script& script, uint8_t leader, Durability level) {
  world.wreck(leader);
  world.fabric().frames()->flip_unsent_bit(ReplicaId{leader},
                                           world.random().below(8 * (log::kHeaderBytes + 100)));
  return script.append(leader, 100, level);
}

Outcome no_copy_is_sound(uint64_t seed, uint8_t replicas) {
  World world(storing_followers(seed, replicas));
  Script script(world);
  const uint8_t leader = script.await_rest();
  if (leader == 0) return conclude(world, false);
  constexpr std::array kLevels{Durability::replicated, Durability::persisted, Durability::all};
  const Term term = world.machine(leader).replica->leading();
  const uint64_t spoilt = append_with_a_flip(world, script, leader, kLevels[seed % 3]);
  world.run_until([&] { return world.machine(leader).replica->leading() != term; }, 60 * kMs);
  if (script.acknowledged(spoilt)) world.breach("P12", "corrupt bytes were counted as a copy");
  const uint8_t next = script.await_leader();
  if (next == 0 || !script.append_acknowledged(next))
    world.breach("LIVE", "one bit has stopped the log: " + world.describe());
  for (const uint8_t id : world.ids()) {
    if (world.machine(id).replica->status().faults != 0)
      world.breach("P16", "an entry that was never committed has cost a vote");
  }
  return conclude(world, true);
}

TEST(UnsentFlip_P12, CorruptEntryIsNotAcknowledgedAndTheLogGoesOn) {
  const auto of_three = [](uint64_t seed) { return no_copy_is_sound(seed, 3); };
  EXPECT_EQ(over_seeds(1, 18, of_three).constructed, 18U);
}

TEST(UnsentFlip_P12, LogOfTwoVotersGoesOn) {
  const auto of_two = [](uint64_t seed) { return no_copy_is_sound(seed, 2); };
  EXPECT_EQ(over_seeds(1, 6, of_two).constructed, 6U);
}

// The entry is on the leader's disk, and with no follower yet, when a bit of it flips in memory.
Outcome only_the_file_is_sound(uint64_t seed) {
  World world(quiet_machines(seed));
  Script script(world);
  const uint8_t leader = script.await_rest();
  if (leader == 0) return conclude(world, false);
  Machine& m = world.machine(leader);
  const Term term = m.replica->leading();
  const auto others = script.others(leader);
  for (const uint8_t id : others) world.kill(id);
  const Offset at = script.tail(leader);
  constexpr size_t kTwoBlocksBytes = 6'000;
  const uint64_t append = script.append(leader, kTwoBlocksBytes);
  world.run_for(2 * kMs);
  world.wreck(leader);
  m.loaded->ring_data()[at.value + world.random().below(log::kHeaderBytes + kTwoBlocksBytes)] ^=
      std::byte{4};
  for (const uint8_t id : others) world.start(id);
  world.run_until([&] { return script.acknowledged(append); }, 20 * kMs);
  if (!script.acknowledged(append) || m.replica->leading() != term)
    world.breach("R44", "the entry was given up, though the leader's file had it");
  return conclude(world, true);
}

TEST(UnsentFlip_P12, LeaderRepairsItsRingFromItsOwnFile) {
  EXPECT_EQ(over_seeds(1, 10, only_the_file_is_sound).constructed, 10U);
}

// In memory, a follower answers before it has validated. Its cell must not wait for a timer then.
Outcome appends_in_memory(uint64_t seed) {
  WorldOptions options = quiet_world(seed);
  options.fabric.frames = options.fabric.ordered = true;
  options.fabric.late_permille = 0;
  World world(options);
  Script script(world);
  const uint8_t leader = script.await_rest();
  if (leader == 0) return conclude(world, false);
  uint64_t fastest_ns = UINT64_MAX;
  for (int i = 0; i < 20; ++i) {
    world.run_for(kMs);
    const uint64_t begun_ns = world.now();
    if (script.append_acknowledged(leader))
      fastest_ns = std::min(fastest_ns, world.now() - begun_ns);
  }
  if (fastest_ns >= transport::sim::kFramesRoundTripNs)
    world.breach("LIVE", "each append has waited for a cell that was held back");
  return conclude(world, true);
}

TEST(UnsentFlip_P12, ValidationDelaysNoAppendByATimer) {
  EXPECT_EQ(over_seeds(1, 4, appends_in_memory).constructed, 4U);
}

}  // namespace
}  // namespace caisson::simtest
