// SPDX-License-Identifier: BSD-3-Clause
// R55: ordered connections that break. R63: connections that carry heartbeats, and no entries.
#include <gtest/gtest.h>

#include <set>
#include <utility>

#include "tests/simulator/fabric/sim_frames.hpp"
#include "tests/simulator/script.hpp"
#include "transport/message/frame_format.hpp"

namespace caisson::simtest {
namespace {

using transport::sim::SimStreams;

// The connection takes the last append with it. No later write shows the follower a gap.
Outcome connection_breaks(uint64_t seed) {
  World world(quiet_machines(seed));
  Script script(world);
  const uint8_t id = script.await_rest();
  if (id == 0) return conclude(world);
  const auto others = script.others(id);
  const ReplicaId leader{id}, follower{others[0]};
  world.kill(others[1], Death::power);
  SimStreams& streams = *world.streams();
  streams.set_stalled(leader, follower, true);
  const uint64_t append = script.append(id);
  world.run_for(100 * kUs);
  streams.reset(leader, follower, transport::sim::Traffic::entries,
                static_cast<SimStreams::Seen>(seed % 4));
  streams.set_stalled(leader, follower, false);
  if (!world.run_until([&] { return script.acknowledged(append); }, 20 * kMs))
    world.breach("LIVE", "the leader waits for an answer in a lost connection");
  return conclude(world, world.fabric().counters().frames_cut_off != 0);
}

TEST(Connections_R55, GrantEndsWithItsConnection) {
  EXPECT_GE(over_seeds(1, 12, connection_breaks).constructed, 12U);
}

// No sound carrier does this: one write is missing, and the connection goes on.
Outcome write_is_missing(uint64_t seed) {
  World world(quiet_machines(seed));
  Script script(world);
  const uint8_t leader = script.await_rest();
  if (leader == 0) return conclude(world);
  const auto others = script.others(leader);
  world.kill(others[1], Death::power);
  bool dropped = false;
  world.fabric().frames()->tap = [&](ReplicaId to, const SimStreams::Frame& frame) {
    namespace message = transport::message;
    const bool write = message::load<message::Header>(frame).kind == message::Kind::write;
    return to.value != others[0] || !write || std::exchange(dropped, true);
  };
  const Offset from = script.tail(leader);
  const uint64_t append = script.append(leader, 4000);
  const Offset end = script.tail(leader);
  const auto reported = [&] {
    std::array<replication::PeerStatus, 2> peers{};
    world.machine(leader).replica->peers(peers);
    return std::max(peers[0].persisted_end, peers[1].persisted_end) >= end;
  };
  if (world.run_until(reported, 20 * kMs) && !script.flushed(others[0], leader, from, end))
    world.breach("P9", "a copy with a gap was reported as persisted");
  if (!world.run_until([&] { return script.acknowledged(append); }, 20 * kMs))
    world.breach("LIVE", "the missing write is never sent again");
  return conclude(world, dropped);
}

TEST(Connections_R55, GapInTheWritesEndsTheGrant) {
  EXPECT_GE(over_seeds(1, 4, write_is_missing).constructed, 4U);
}

WorldOptions moving_lead(uint64_t seed) {
  WorldOptions o = quiet_machines(seed);
  o.moves_lead = true;
  return o;
}

void stall_entries_of(World& world, uint8_t from) {
  for (const uint8_t to : world.ids())
    world.streams()->set_stalled(ReplicaId{from}, ReplicaId{to}, true);
}

Outcome entries_of_leader_stall(uint64_t seed) {
  World world(moving_lead(seed));
  Script script(world);
  const uint8_t first = script.await_rest();
  if (first == 0) return conclude(world);
  stall_entries_of(world, first);
  script.append(first);
  const uint8_t second = script.await_successor(first);
  if (second == 0) {
    world.breach("LIVE", "a leader whose entries reach no follower stays");
  } else if (script.await_rest() != second || !script.append_acknowledged(second)) {
    world.breach("LIVE", "the successor does not serve: " + world.describe());
  }
  return conclude(world);
}

TEST(PartialFaults_R63, LeaderWhoseEntriesStallIsReplaced) {
  over_seeds(1, 10, entries_of_leader_stall);
}

// Each leader fails in turn. The patience of a leader sets the pace of the terms (R29).
Outcome all_entries_stall(uint64_t seed) {
  World world(moving_lead(seed));
  Script script(world);
  const uint8_t first = script.await_rest();
  if (first == 0) return conclude(world);
  std::set<Term> terms;
  world.listen([&](ReplicaId, const control::Message& message) {
    if (const auto* const seal = std::get_if<control::Seal>(&message)) terms.insert(seal->term);
  });
  for (const uint8_t id : world.ids()) stall_entries_of(world, id);
  script.append(first);
  constexpr uint64_t kTimes = 12;
  world.run_for(kTimes * world.replica_options(ReplicaId{first}).stall_patience_ns);
  if (terms.size() > 2 * kTimes) world.breach("R29", std::to_string(terms.size()) + " terms");
  return conclude(world, terms.size() > 1);
}

TEST(PartialFaults_R63, ElectionsStayBoundedIfAllEntriesStall) {
  EXPECT_GE(over_seeds(1, 4, all_entries_stall).constructed, 4U);
}

}  // namespace
}  // namespace caisson::simtest
