// SPDX-License-Identifier: BSD-3-Clause
// P28: the format level rises only once no member runs an older release, and nothing of the new
// level reaches a replica whose files an older release would open.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "core/log/superblock_format.hpp"
#include "tests/simulator/script.hpp"

namespace caisson::simtest {
namespace {

constexpr uint32_t kOldLevel = log::kFormatLevelMin;
constexpr uint32_t kNewLevel = log::kFormatLevelMax;
enum class Release : uint8_t { older, newer };

// Odd seeds have disks.
WorldOptions world_of_levels(uint64_t seed) {
  return seed % 2 == 0 ? quiet_world(seed) : quiet_machines(seed);
}

// A cluster in which the test chooses the release of each machine. It checks P28 after each step.
class MixedCluster {
 public:
  // No message has been sent when the constructor of the world returns.
  MixedCluster(const WorldOptions& options, ReplicaSet older) : world(options) {
    for_each(older, [this](ReplicaId id) { world.machine(id.value).older_level = true; });
    world.after_each_step([this] { check(); });
  }

  void require(bool holds, const std::string& breach) {
    if (!holds && !std::exchange(breached_, true)) world.breach("P28", breach);
  }
  uint32_t level_in_files(uint8_t id) {
    const auto bytes = world.machine(id).region->read_superblock();
    return bytes.and_then(log::decode_superblock).value_or(log::Superblock{}).level;
  }
  uint32_t level_in_use(uint8_t id) { return world.machine(id).replica->log().format_level(); }
  bool all_at(uint32_t level) {
    return std::ranges::all_of(world.ids(), [&](uint8_t id) {
      return world.machine(id).up() && level_in_use(id) == level && level_in_files(id) == level;
    });
  }
  void await_rise() {
    require(world.run_until([&] { return all_at(kNewLevel); }, 200 * kMs),
            "the level does not rise: " + world.describe());
  }
  // The level stays, and the leader says that it waits for `id` alone.
  void expect_wait_for(uint8_t id) {
    world.run_for(10 * kMs);
    const uint8_t leader = script.await_service();
    for (const uint8_t each : world.ids())
      require(level_in_files(each) == kOldLevel, "the level has risen too early");
    require(world.machine(leader).replica->status().format_waits_for == just(ReplicaId{id}),
            "the status does not name the replica for which the level waits");
  }
  // If release 0.2.0 would refuse the files, the machine gets the newer one.
  void restart(uint8_t id, Release release, Death how = Death::process) {
    Machine& m = world.machine(id);
    if (m.up()) world.kill(id, how);
    m.older_level = release == Release::older;
    if (world.start(id) && level_in_use(id) != kOldLevel) m.older_level = false;
  }
  void give_lead_to(uint8_t id) {
    if (script.await_service() == id) return;
    const bool leads = world.run_until([&] { return world.hand_over(id) == Code::ok; }, 50 * kMs) &&
                       world.run_until([&] { return world.leader() == id; }, 50 * kMs);
    require(leads, "replica " + std::to_string(id) + " does not take the lead");
  }
  // Replica 3 is the last one to be upgraded. Returns the leader in the very step in which it has
  // saved the new level, before it has told any follower.
  uint8_t begin_rise() {
    give_lead_to(1);
    script.await_rest();
    restart(3, Release::newer);
    require(world.run_until([&] { return level_in_use(1) == kNewLevel; }, 100 * kMs),
            "the rise does not begin: " + world.describe());
    return 1;
  }

  World world;
  Script script{world};

 private:
  void check() {
    for (const uint8_t id : world.ids()) {
      const Machine& m = world.machine(id);
      if (!m.up()) continue;
      require(level_in_use(id) >= used_[id], "the level has fallen");
      used_[id] = level_in_use(id);
      if (used_[id] == kOldLevel) continue;
      std::array<replication::PeerStatus, 8> peers;
      const size_t count = m.replica->peers(peers);
      if (count != 0) require(level_in_files(id) == kNewLevel, "a leader has not saved its level");
      for (const replication::PeerStatus& peer : std::span(peers).first(count)) {
        require(!peer.attached || level_in_files(peer.id.value) == kNewLevel,
                "a leader at the new level writes to files that an older release opens");
      }
    }
  }

  std::array<uint32_t, 8> used_{};
  bool breached_ = false;
};

constexpr ReplicaSet kThirdIsOlder = just(ReplicaId{3});

Outcome new_founders(uint64_t seed) {
  WorldOptions options = world_of_levels(seed);
  options.replicas = static_cast<uint8_t>(1 + seed % 3 * 2);
  MixedCluster cluster(options, {});
  const uint8_t leader = cluster.script.await_leader();
  cluster.require(cluster.level_in_use(leader) == kNewLevel, "the first term is at the old level");
  for (const uint8_t id : cluster.world.ids())
    cluster.require(cluster.level_in_files(id) == kNewLevel, "a founder is at the old level");
  return conclude(cluster.world);
}

TEST(FormatLevel_P28, NewFoundersBeginAtTheNewLevel) { over_seeds(1, 6, new_founders); }

Outcome rolling_upgrade(uint64_t seed) {
  MixedCluster cluster(world_of_levels(seed), kThirdIsOlder);
  World& world = cluster.world;
  ClientOptions client;
  client.pace_ns = 100 * kUs;
  add_clients(world, 2, client);
  cluster.script.await_service();
  cluster.restart(2, Release::older);  // goes back with its files
  cluster.give_lead_to(2);
  cluster.script.await_service();
  cluster.restart(2, Release::newer);
  cluster.give_lead_to(1);
  cluster.expect_wait_for(3);
  // Each member has run the newer release by now, but replica 2 may come back as any.
  world.kill(2);
  world.run_for(3 * kMs);
  cluster.restart(3, Release::newer);
  cluster.expect_wait_for(2);
  const uint8_t leader = cluster.script.await_service();
  const Term term = world.machine(leader).replica->leading();
  cluster.restart(2, Release::newer);
  cluster.await_rise();
  return conclude(world, world.machine(leader).replica->leading() == term);
}

TEST(FormatLevel_P28, RisesWithoutAnElectionOnceNoVoterIsOlderOrDown) {
  EXPECT_GE(over_seeds(1, 6, rolling_upgrade).constructed, 5U);
}

Outcome older_learner(uint64_t seed) {
  WorldOptions options = world_of_levels(seed);
  options.spares = 1;
  const ReplicaSet fourth = just(ReplicaId{4});
  MixedCluster cluster(options, kThirdIsOlder | fourth);
  World& world = cluster.world;
  cluster.give_lead_to(1);
  cluster.require(
      world.run_until([&] { return world.change({.learn = fourth}) == Code::ok; }, 50 * kMs),
      "the older release is not admitted before the rise");
  world.run_for(5 * kMs);
  cluster.restart(3, Release::newer);
  cluster.expect_wait_for(4);
  cluster.restart(4, Release::newer);
  cluster.await_rise();
  return conclude(world);
}

TEST(FormatLevel_P28, WaitsForAnOlderLearner) { over_seeds(1, 4, older_learner); }

Outcome older_outsider(uint64_t seed) {
  ReplicaSet awaited = just(ReplicaId{9});
  WorldOptions options = world_of_levels(seed);
  options.adjust = [&awaited](replication::ReplicaOptions& replica) {
    replica.awaited_nodes = [&awaited] { return awaited; };
  };
  MixedCluster cluster(options, {});
  cluster.script.await_service();
  cluster.expect_wait_for(9);
  awaited = {};
  cluster.await_rise();
  return conclude(cluster.world);
}

TEST(FormatLevel_P28, WaitsForANodeThatLacksThisLog) { over_seeds(1, 4, older_outsider); }

Outcome goes_back_as_it_rises(uint64_t seed) {
  MixedCluster cluster(world_of_levels(seed), kThirdIsOlder);
  World& world = cluster.world;
  const uint8_t leader = cluster.begin_rise();
  cluster.restart(3, Release::older, Death::power);
  const Position held = cluster.script.tail_position(3);
  cluster.require(cluster.script.append_acknowledged(leader), "the two others do not go on");
  world.run_for(2 * kMs);
  cluster.require(cluster.script.tail_position(3) == held, "an older node is written to");
  world.kill(leader);
  const auto heeded = [&] {
    return world.leader() != 0 || world.machine(2).replica->status().promised.value % 256 == 3;
  };
  cluster.require(!world.run_until(heeded, 30 * kMs), "an older node takes part in an election");
  cluster.restart(3, Release::newer);
  return conclude(world);
}

TEST(FormatLevel_P28, NodeThatGoesBackAsTheLevelRisesIsRefused) {
  over_seeds(1, 6, goes_back_as_it_rises);
}

// Replica 3 goes back, so the next leader would never raise the level by itself.
Outcome leader_dies_in_between(uint64_t seed) {
  MixedCluster cluster(world_of_levels(seed), kThirdIsOlder);
  World& world = cluster.world;
  const uint8_t first = cluster.begin_rise();
  world.kill(first, Death::power);
  cluster.restart(3, Release::older);
  cluster.give_lead_to(2);
  cluster.script.await_service();
  world.start(first);
  const auto goes_on = [&] { return cluster.level_in_use(2) == kNewLevel && world.leader() != 0; };
  cluster.require(world.run_until(goes_on, 50 * kMs), "the next leader does not complete the rise");
  cluster.script.await_service();
  cluster.restart(3, Release::newer);
  cluster.await_rise();
  return conclude(world);
}

TEST(FormatLevel_P28, NextLeaderCompletesTheRise) { over_seeds(1, 6, leader_dies_in_between); }

// Messages are lost, late and repeated, and a machine dies at any step around the rise.
Outcome faults_around_the_rise(uint64_t seed) {
  WorldOptions options = world_of_levels(seed);
  options.message_late_permille = 200;
  options.message_twice_permille = 200;
  options.message_loss_permille = 30;
  MixedCluster cluster(options, kThirdIsOlder);
  World& world = cluster.world;
  Random& random = world.random();
  ClientOptions client;
  client.pace_ns = 200 * kUs;
  add_clients(world, 1, client);
  cluster.script.await_service();
  for (int round = 0; round < 4; ++round) {
    for (const uint8_t id : world.ids()) {
      if (world.machine(id).older_level || !world.machine(id).up())
        cluster.restart(id, Release::newer);
    }
    const auto victim = static_cast<uint8_t>(1 + random.below(3));
    world.kill_at(victim, "", 1 + random.below(400),
                  random.permille(500) ? Death::power : Death::process);
    world.run_for(random.below(2 * kMs));
    world.machine(victim).plan = {};
    if (random.permille(300)) world.power_cut_all();
    for (const uint8_t id : world.ids()) {
      if (!world.machine(id).up())
        cluster.restart(id, random.permille(500) ? Release::older : Release::newer);
    }
    world.run_for(random.below(4 * kMs));
  }
  for (const uint8_t id : world.ids()) {
    if (world.machine(id).older_level || !world.machine(id).up())
      cluster.restart(id, Release::newer);
  }
  cluster.await_rise();
  return conclude(world);
}

TEST(FormatLevel_P28, NoFaultLetsTheNewLevelReachOldFiles) {
  over_seeds(1, 40, faults_around_the_rise);
}

// Replica 3 has missed the rise, hears no peer, and can still read their rings.
Outcome hole_at_the_old_level(uint64_t seed) {
  WorldOptions options = quiet_world(seed);
  options.trims = false;
  MixedCluster cluster(options, kThirdIsOlder);
  World& world = cluster.world;
  const uint8_t first = cluster.script.await_rest();
  const Offset begin = cluster.script.tail(first);
  for (int i = 0; i < 4; ++i) cluster.script.append_acknowledged(first);
  cluster.begin_rise();
  world.kill(3, Death::power);
  world.run_for(5 * kMs);
  for (const uint8_t peer : {uint8_t{1}, uint8_t{2}}) world.cut(peer, 3, false, true);
  world.wreck(3);
  world.machine(3).region->flip_ring_bit(begin + 100, 0);
  world.start(3);
  const auto damaged = [&] { return world.machine(3).replica->status().faults != 0; };
  const bool was_damaged = damaged();
  cluster.require(!world.run_until([&] { return !damaged(); }, 30 * kMs),
                  "a replica at the old level copies from a ring at the new one");
  return conclude(world, was_damaged);
}

TEST(FormatLevel_P28, ReplicaAtTheOldLevelFillsNoHoleFromARisenRing) {
  EXPECT_EQ(over_seeds(1, 4, hole_at_the_old_level).constructed, 4U);
}

TEST(FormatLevel_P28, SealOfALevelAboveThisReleaseIsIgnored) {
  MixedCluster cluster(quiet_world(1), {});
  World& world = cluster.world;
  const uint8_t leader = cluster.script.await_rest();
  Machine& follower = world.machine(cluster.script.others(leader)[0]);
  const Term promised = follower.replica->status().promised;
  control::Seal seal{Term{promised.value + 256}, 1, View{1}, Term{}};
  const auto promise_after_seal = [&](log::Formats formats) {
    seal.formats = formats;
    world.inside(follower, [&] {
      follower.replica->on_message(ReplicaId{leader}, seal, world.local_now(follower));
    });
    return follower.replica->status().promised;
  };
  EXPECT_EQ(promise_after_seal({kNewLevel + 1, kNewLevel + 1}), promised);
  EXPECT_EQ(promise_after_seal({kNewLevel, kNewLevel + 1}), seal.term) << "before a later rise";
  EXPECT_EQ(cluster.level_in_files(follower.id.value), kNewLevel);
}

}  // namespace
}  // namespace caisson::simtest
