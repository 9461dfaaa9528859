// SPDX-License-Identifier: BSD-3-Clause
// R61: disks that lose their power, hang or fail.
#include <gtest/gtest.h>

#include <utility>

#include "core/log/superblock_format.hpp"
#include "tests/simulator/script.hpp"

namespace caisson::simtest {
namespace {

void load_disks(World& world, uint64_t clients) {
  ClientOptions load;
  load.payload_max = 1500;
  add_clients(world, clients, load);
}

// The last leader starts late, so that the others have to find the log on their own disks.
void restart_without(World& world, uint8_t late) {
  for (const uint8_t id : world.ids()) {
    if (id != late) world.start(id);
  }
  world.run_for(4 * kMs);
  world.start(late);
}

Outcome cut_under_load(uint64_t seed) {
  World world(quiet_machines(seed));
  Script script(world);
  load_disks(world, 3);
  for (int cut = 0; cut < 2; ++cut) {
    const uint8_t leader = script.await_leader();
    if (leader == 0) break;
    world.run_for(kMs + world.random().below(kMs));
    // The cut comes while the next flush of any disk is under way.
    const uint64_t flushes = world.counters().disks.flushes;
    world.run_until([&] { return world.counters().disks.flushes != flushes; }, 10 * kMs);
    world.power_cut_all();
    restart_without(world, leader);
  }
  return conclude(world, world.counters().disks.sectors_lost != 0);
}

TEST(Disks_R61, AcknowledgedEntriesSurvivePowerCutOfAllUnderLoad) {
  EXPECT_GT(over_seeds(1, 20, cut_under_load).constructed, 15U);
}

Outcome cut_in_election(uint64_t seed) {
  World world(quiet_machines(seed));
  Script script(world);
  const uint8_t leader = script.await_rest();
  if (leader == 0) return conclude(world);
  load_disks(world, 2);
  world.run_for(kMs);
  world.kill(leader);
  // The cut comes at one of the first steps after a replica has heard the candidate's seal.
  bool armed = false;
  world.hear([&](ReplicaId to, ReplicaId, const control::Message& message) {
    if (std::holds_alternative<control::Seal>(message) && !std::exchange(armed, true))
      world.kill_at(to.value, "", 1 + seed % 10, Death::power_all);
  });
  const bool cut = world.run_until([&] { return world.counters().powers_lost != 0; }, 40 * kMs);
  restart_without(world, leader);
  return conclude(world, cut);
}

TEST(Disks_R61, PromisesAndEntriesSurvivePowerCutOfAllInAnElection) {
  EXPECT_GE(over_seeds(1, 20, cut_in_election).constructed, 20U);
}

// One slot on the disk has a trim that the replica has not published yet.
bool saves_a_trim(const Machine& m) {
  const auto flushed = log::decode_superblock(*m.region->read_superblock());
  return flushed->trim.position > m.replica->log().trimmed();
}

Outcome cut_in_trim(uint64_t seed) {
  World world(quiet_machines(seed));
  Script script(world);
  const uint8_t leader = script.await_rest();
  if (leader == 0) return conclude(world);
  load_disks(world, 2);
  world.run_for(2 * kMs);
  const Machine& trims = world.machine(seed % 2 == 0 ? leader : script.others(leader)[0]);
  const bool in_trim = world.run_until([&] { return saves_a_trim(trims); }, 20 * kMs);
  world.power_cut_all();
  restart_without(world, leader);
  return conclude(world, in_trim);
}

TEST(Disks_R61, AcknowledgedEntriesSurvivePowerCutOfAllInATrim) {
  EXPECT_GE(over_seeds(1, 12, cut_in_trim).constructed, 12U);
}

// One voter is away, so each commit needs both disks. No later append carries the answer along.
Outcome append_waits_for_disk(uint64_t seed) {
  World world(quiet_machines(seed));
  Script script(world);
  const uint8_t leader = script.await_rest();
  if (leader == 0) return conclude(world);
  const auto others = script.others(leader);
  world.kill(others[1], Death::power);
  world.machine(seed % 2 == 0 ? leader : others[0]).disk->hang_until(world.now() + 2 * kMs);
  const uint64_t append = script.append(leader, 100, Durability::replicated);
  world.run_for(2 * kMs - kUs);
  if (script.acknowledged(append)) world.breach("R61", "a copy counts before its flush");
  world.run_for(kMs);
  if (!script.acknowledged(append)) world.breach("LIVE", "the end of a flush is not reported");
  return conclude(world);
}

TEST(Disks_R61, CopyCountsOnceItsFlushHasEnded) { over_seeds(1, 8, append_waits_for_disk); }

Outcome idle_leader_is_asked(uint64_t seed) {
  WorldOptions options = quiet_machines(seed);
  options.trims = false;
  World world(options);
  Script script(world);
  const uint8_t leader = script.await_rest();
  if (leader == 0) return conclude(world);
  world.run_for(20 * kMs);
  const uint64_t flushes = world.counters().disks.flushes;
  for (int call = 0; call < 10; ++call) {
    (void)world.machine(leader).replica->trimmable();
    world.run_for(kMs);
  }
  if (world.counters().disks.flushes != flushes) world.breach("R61", "a question causes flushes");
  return conclude(world);
}

TEST(Disks_R61, AskingForTheTrimPointWritesNothingTwice) { over_seeds(1, 2, idle_leader_is_asked); }

// Three rings of appends pass while one disk hangs.
Outcome disk_hangs(uint64_t seed, bool of_leader) {
  World world(machines_for_a_hung_disk(seed));
  Script script(world);
  const uint8_t first = script.await_rest();
  if (first == 0) return conclude(world);
  const Term term = world.machine(first).replica->leading();
  const uint8_t hung = of_leader ? first : script.others(first)[0];
  const uint8_t sound = script.others(hung)[0];
  world.machine(hung).disk->hang_until(world.now() + 500 * kMs);
  script.pass_three_rings(sound);
  if ((world.machine(first).replica->leading() == term) == of_leader)
    world.breach("R61", of_leader ? "the lead stays" : "the lead moves");
  return conclude(world);
}

TEST(Disks_R61, HungDiskOfTheLeaderMovesTheLead) {
  over_seeds(1, 6, [](uint64_t seed) { return disk_hangs(seed, true); });
}

TEST(Disks_R61, HungDiskOfAFollowerStopsNothing) {
  over_seeds(1, 6, [](uint64_t seed) { return disk_hangs(seed, false); });
}

Outcome flush_fails(uint64_t seed) {
  World world(quiet_machines(seed));
  Script script(world);
  const uint8_t first = script.await_rest();
  if (first == 0) return conclude(world);
  Machine& failed = world.machine(seed % 2 == 0 ? first : script.others(first)[0]);
  failed.disk->fail_next_flush(seed % 4 < 2 ? SimDisk::Failure::lost : SimDisk::Failure::readable);
  script.append(first, 6000);
  world.run_for(10 * kMs);
  if (failed.replica->status().role != replication::Role::damaged)
    world.breach("R61", "a replica takes part after a failed flush");
  const uint8_t leader = script.await_leader();
  if (leader == 0 || !script.append_acknowledged(leader))
    world.breach("LIVE", "a failed flush stops the log");
  world.restart_if_disk_failed(failed.id.value);
  world.run_for(5 * kMs);
  if (failed.replica->status().role != replication::Role::follower)
    world.breach("R61", "a restart does not bring the replica back: " + world.describe());
  return conclude(world);
}

TEST(Disks_R61, FailedFlushCostsOneReplicaUntilItsRestart) { over_seeds(1, 12, flush_fails); }

// The restarted follower finds an entry that its disk lacks, and the commit needs its copy.
Outcome unflushed_bytes_are_found(uint64_t seed) {
  World world(quiet_machines(seed));
  Script script(world);
  const uint8_t leader = script.await_rest();
  if (leader == 0) return conclude(world);
  const auto others = script.others(leader);
  world.kill(others[1], Death::power);
  world.machine(others[0]).disk->fail_next_flush(SimDisk::Failure::readable);
  const Offset from = script.tail(leader);
  const uint64_t append = script.append(leader, 8000);
  const Offset to = script.tail(leader);
  world.run_for(kMs / 2);
  const bool lacks = !script.flushed(others[0], leader, from, to);
  world.restart_if_disk_failed(others[0]);
  if (!world.run_until([&] { return script.acknowledged(append); }, 20 * kMs))
    world.breach("LIVE", "the append is not acknowledged: " + world.describe());
  if (!script.flushed(others[0], leader, from, to))
    world.breach("R61", "bytes count that were read, and never flushed");
  world.power_cut_all();
  restart_without(world, leader);
  return conclude(world, lacks);
}

TEST(Disks_R61, BytesOfAFailedFlushAreWrittenAgainBeforeTheyCount) {
  EXPECT_GT(over_seeds(1, 10, unflushed_bytes_are_found).constructed, 5U);
}

Outcome two_return(uint64_t seed) {
  World world(quiet_machines(seed));
  Script script(world);
  const uint8_t leader = script.await_rest();
  if (leader == 0) return conclude(world);
  const auto others = script.others(leader);
  world.machine(others[0]).disk->set_slowness(8);
  load_disks(world, 3);
  world.run_for(2 * kMs + world.random().below(kMs));
  world.power_cut_all();
  world.machine(others[0]).disk->heal();
  for (const uint8_t id : others) world.start(id);
  script.await_leader();
  return conclude(world, world.counters().late_sectors != 0);
}

TEST(Disks_R70, TwoOfThreeElectAlthoughOneHasATornFlush) {
  EXPECT_GE(over_seeds(1, 60, two_return).constructed, 3U);
}

Outcome disk_hangs_before_a_trim(uint64_t seed) {
  WorldOptions o = quiet_machines(seed);
  o.trims = false;
  o.demotes_absent = true;
  o.disk.fails_after_ns = 1'000 * kMs;
  World world(o);
  Script script(world);
  const uint8_t first = script.await_rest();
  if (first == 0) return conclude(world);
  ClientOptions load;
  load.all_permille = 0;
  add_clients(world, 1, load);
  world.run_for(60 * kMs);  // fills the rings
  Machine& leader = world.machine(first);
  world.machine(script.others(first)[0]).disk->hang_until(world.now() + 500 * kMs);
  const Position through = leader.replica->log().committed();
  const auto goes_on = [&] {
    world.inside(leader, [&] { (void)leader.replica->trim(through, nullptr); });
    return script.tail(first).value > o.ring_bytes;
  };
  if (!world.run_until(goes_on, 100 * kMs))
    world.breach("LIVE", "a hung disk stops the log: " + world.describe());
  return conclude(world);
}

TEST(Disks_R70, FollowerThatCannotSaveATrimStopsNothing) {
  over_seeds(1, 3, disk_hangs_before_a_trim);
}

Outcome elect_under_load(uint64_t seed) {
  World world(quiet_machines(seed));
  Script script(world);
  const uint8_t leader = script.await_rest();
  if (leader == 0) return conclude(world);
  load_disks(world, 3);
  world.run_for(kMs + world.random().below(kMs));
  const auto others = script.others(leader);
  const uint64_t killed_ns = world.now();
  world.kill(leader, Death::power);
  const bool elected = script.await_leader() != 0;
  for (const uint8_t id : others) {
    if (world.machine(id).waits_since_ns >= killed_ns)
      world.breach("R73", "a poller has waited for its disk");
  }
  return conclude(world, elected);
}

TEST(Disks_R73, NoPollerWaitsInAnElection) {
  EXPECT_GE(over_seeds(1, 20, elect_under_load).constructed, 20U);
}

Outcome rest_after_an_append(uint64_t seed) {
  WorldOptions options = quiet_machines(seed);
  options.trims = false;
  World world(options);
  Script script(world);
  const uint8_t leader = script.await_rest();
  if (leader == 0) return conclude(world);
  script.append(leader, 100, Durability::persisted);
  world.run_for(10 * kMs);
  replication::Replica& leads = *world.machine(leader).replica;
  const Position last = leads.log().tail().position;
  for (const uint8_t id : world.ids()) {
    if (log::decode_superblock(*world.machine(id).region->read_superblock())->committed != last)
      world.breach("R73", "a replica rests without saving its cursor");
  }
  if (!leads.calm() || leads.trimmable() != last)
    world.breach("R73", "the leader lacks the cell of a follower");
  return conclude(world);
}

TEST(Disks_R73, QuietLogSavesAndTellsItsProgress) { over_seeds(1, 8, rest_after_an_append); }

}  // namespace
}  // namespace caisson::simtest
