// SPDX-License-Identifier: BSD-3-Clause
// Logs that are larger than their rings (R53).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/simulator/script.hpp"
#include "tests/simulator/world/archived_world.hpp"

namespace caisson::simtest {
namespace {

constexpr uint64_t kArchiveSeeds = kSanitized ? 2 : 8;
constexpr int64_t kYearNs = int64_t{365} * 86'400 * 1'000'000'000;

WorldOptions archived_machines(uint64_t seed) {
  return seed % 4 == 0 ? quiet_machines(seed) : quiet_world(seed);
}

void add_writers(World& world) {
  add_clients(world, 2, {.payload_max = 1000, .pace_ns = 60 * kUs});
}

// Laps of the ring, from now on.
testing::AssertionResult await_laps(ArchivedWorld& archived, uint64_t laps) {
  World& world = archived.world();
  const Offset goal = archived.committed_end() + laps * world.options().ring_bytes;
  if (world.run_until([&] { return archived.committed_end() >= goal; }, laps * 40 * kMs))
    return testing::AssertionSuccess();
  return testing::AssertionFailure()
         << "seed " << world.options().seed << ": " << goal - archived.committed_end()
         << " bytes are missing " << archived.describe();
}

Outcome conclude_archived(ArchivedWorld& archived) {
  World& world = archived.world();
  world.heal();
  for (const auto& client : world.clients()) client->finish();
  archived.heal_disks();
  world.run_for(2 * kMs);
  world.power_cut_all();  // the kernel's cache hides what is not durable
  world.heal();
  for (const Violation& lack : archived.lacks()) world.breach(lack.invariant, lack.what);
  return conclude(world, true);
}

// One machine, or all, die at a step of an archive, or just between two.
void strike_an_archive(ArchivedWorld& archived) {
  constexpr std::array kCalls{"archive write", "archive flush", "archive name", ""};
  constexpr std::array kDeaths{Death::power, Death::power, Death::power_all, Death::process};
  World& world = archived.world();
  Random& random = world.random();
  const auto id = static_cast<uint8_t>(random.between(1, 3));
  if (random.permille(400)) archived.disk(id).failing_flushes = 1;
  world.kill_at(id, kCalls[random.below(4)], random.between(1, 6), kDeaths[random.below(4)]);
  (void)world.run_until([&] { return !world.machine(id).up(); }, 3 * kMs);
  world.machine(id).plan = {};
  world.run_for(random.below(kMs));
  world.heal();
  world.run_for(random.below(3 * kMs));
}

Outcome cuts_between_all_steps(uint64_t seed) {
  ArchivedWorld archived(archived_machines(seed), {.fetches = false});
  add_writers(archived.world());
  for (int round = 0; round < 24; ++round) {
    strike_an_archive(archived);
    if (round % 8 == 7) archived.trim(Position{archived.committed().value / 8});
  }
  EXPECT_TRUE(await_laps(archived, 1));
  return conclude_archived(archived);
}

TEST(Archive_R53, PowerCutsBetweenWriteFlushTrimAndDeletionLoseNothing) {
  over_seeds(1, kArchiveSeeds, cuts_between_all_steps);
}

Outcome failed_flush_and_restart(uint64_t seed) {
  ArchivedWorld archived(quiet_world(seed), {.fetches = false});
  World& world = archived.world();
  add_writers(world);
  for (int round = 0; round < 6; ++round) {
    EXPECT_TRUE(await_laps(archived, 1));
    archived.disk(2).failing_flushes = 1;
    EXPECT_TRUE(world.run_until([&] { return archived.disk(2).failing_flushes == 0; }, 10 * kMs));
    if (round % 2 == 0) continue;
    world.kill(2);
    world.heal();
  }
  EXPECT_TRUE(await_laps(archived, 1));
  return conclude_archived(archived);
}

TEST(Archive_R53, BytesOfAFailedFlushAreWrittenAgain) {
  over_seeds(1, 2, failed_flush_and_restart);
}

TEST(Archive_R53, ReplicaHoldsItsRingUntilItsArchiveHasOpened) {
  ArchivedWorld archived(quiet_world(1), {.fetches = false});
  World& world = archived.world();
  add_writers(world);
  ASSERT_TRUE(await_laps(archived, 1));
  archived.late = just(ReplicaId{2});
  world.kill(2);
  world.heal();
  world.run_for(30 * kMs);
  archived.late = {};
  EXPECT_TRUE(await_laps(archived, 1));
  expect_sound(conclude_archived(archived), 1);
}

Outcome damage_and_absence(uint64_t seed) {
  WorldOptions options = archived_machines(seed);
  options.demotes_absent = true;
  ArchivedWorld archived(options, {});
  World& world = archived.world();
  Random& random = world.random();
  add_writers(world);
  EXPECT_TRUE(await_laps(archived, 2));
  world.kill(3, Death::power);
  EXPECT_TRUE(await_laps(archived, 3));
  const std::vector<std::string> names = archived.disk(1).segments();
  for (size_t i = 0; i < names.size(); i += 1 + random.below(4)) {
    if (random.permille(300)) {
      EXPECT_TRUE(archived.disk(1).remove(names[i]));
    } else if (archived.disk(1).bytes_of(names[i]) != 0) {
      archived.disk(1).flip_bit(names[i], random.below(archived.disk(1).bytes_of(names[i])));
    }
  }
  world.heal();
  for (int round = 0; round < 4; ++round) strike_an_archive(archived);
  return conclude_archived(archived);
}

TEST(Archive_R53, VoterThatWasAwayAndDamagedSegmentsGetTheirEntriesFromPeers) {
  over_seeds(1, kArchiveSeeds, damage_and_absence);
}

// Replica 3 dies with an entry that it does not know to be committed, and returns once the rings
// are trimmed beyond it. If it has led, no other replica has that entry. Returns its orphans.
size_t orphans_after_a_new_base(uint8_t leader) {
  WorldOptions options = quiet_world(1);
  options.demotes_absent = true;
  ArchivedWorld archived(options, {});
  World& world = archived.world();
  Script script(world);
  EXPECT_TRUE(script.make_leader(leader) && script.append_acknowledged(leader));
  world.run_for(2 * kMs);
  if (leader == 3) script.hold_all(3, script.tail(3));
  const Offset before = script.tail(3);
  script.append(leader);
  EXPECT_TRUE(world.run_until([&] { return script.tail(3) > before; }, 2 * kMs));
  EXPECT_LT(world.machine(3).replica->log().committed_end(), script.tail(3));
  if (leader == 3) world.run_for(300 * kUs);
  const Position last = script.tail_position(3);
  world.kill(3, Death::process);
  add_writers(world);
  EXPECT_TRUE(await_laps(archived, 3));
  world.heal();
  const replication::Replica& back = *world.machine(3).replica;
  EXPECT_TRUE(world.run_until([&] { return back.log().trimmed() > last; }, 40 * kMs));
  const size_t records = back.orphans().records().size();
  expect_sound(conclude_archived(archived), 1);
  return records;
}

TEST(Archive_R53, NewBaseMakesNoOrphansOfEntriesThatTheLogHas) {
  EXPECT_EQ(orphans_after_a_new_base(1), 0U);
}

TEST(Archive_R53, NewBaseKeepsTheOrphansOfAnEarlierTerm) {
  EXPECT_EQ(orphans_after_a_new_base(3), 1U);
}

Outcome new_member(uint64_t seed) {
  WorldOptions options = quiet_world(seed);
  options.spares = 1;
  ArchivedWorld archived(options, {});
  World& world = archived.world();
  add_writers(world);
  EXPECT_TRUE(await_laps(archived, 3));
  archived.trim(Position{40});
  EXPECT_TRUE(await_laps(archived, 1));
  EXPECT_TRUE(world.run_until([&] { return world.change({.add = just(ReplicaId{4})}) == Code::ok; },
                              20 * kMs));
  const log::LogState& joined = world.machine(4).replica->log();
  EXPECT_TRUE(world.run_until([&] { return joined.trimmed() > Position{40}; }, 20 * kMs));
  EXPECT_EQ(joined.time_marks().trimmed(), Position{40}) << "its readers would begin at its ring";
  EXPECT_TRUE(world.run_until([&] { return world.view().voters.count() == 4; }, 100 * kMs));
  return conclude_archived(archived);
}

TEST(Archive_R53, NewMemberGetsTheHistory) { over_seeds(1, 2, new_member); }

// Each leader follows a restart of all, so it knows only what its ring has.
TEST(Archive_R53, TrimPointOfTheUserOutlivesEveryTrimOfTheRings) {
  ArchivedWorld archived(quiet_world(1), {.mark_after_ns = 1000 * kMs});
  World& world = archived.world();
  add_writers(world);
  ASSERT_TRUE(await_laps(archived, 2));
  archived.trim(Position{30});
  world.after_each_step([&] {
    for (const uint8_t id : world.ids()) {
      if (!world.machine(id).up()) continue;
      const log::LogState& log = world.machine(id).replica->log();
      if (log.trimmed() >= log.time_marks().committed().position && log.time_marks().trimmed())
        world.breach("R53", "a ring has lost its last time mark");
    }
  });
  for (int round = 0; round < 3; ++round) {
    ASSERT_TRUE(await_laps(archived, 2));
    world.power_cut_all();
    world.heal();
    // The rings fill up, and can then be trimmed as far as their last entry.
    world.machine(2).replica->set_reader_hold(Position{});
    world.run_for(30 * kMs);
    world.machine(2).replica->set_reader_hold(Position{UINT64_MAX});
  }
  expect_sound(conclude_archived(archived), 1);
  EXPECT_EQ(archived.trimmed(), Position{30});
}

TEST(Archive_R53, NoEntryLeavesTheRingsWhileAVoterHasNoArchive) {
  ArchivedWorld archived(quiet_world(1), {.without = just(ReplicaId{3})});
  World& world = archived.world();
  ASSERT_TRUE(Script(world).make_leader(1));
  add_writers(world);
  EXPECT_FALSE(await_laps(archived, 1));
  for (const uint8_t id : world.ids())
    EXPECT_EQ(world.machine(id).replica->log().trimmed(), Position{});

  const Position half{archived.committed().value / 2};
  archived.trim(half);
  world.run_for(10 * kMs);
  EXPECT_EQ(world.machine(3).replica->log().trimmed(), half);
}

TEST(Archive_R53, VoterThatDoesNotAnswerHoldsTheTrimOfTheUser) {
  ArchivedWorld archived(quiet_world(1), {});
  World& world = archived.world();
  add_writers(world);
  ASSERT_TRUE(await_laps(archived, 2));
  const uint8_t leader = world.leader();
  const auto silent = static_cast<uint8_t>(leader % 3 + 1);
  world.cut(silent, leader, false, true);
  archived.trim(Position{30});
  world.run_for(10 * kMs);
  EXPECT_EQ(archived.trimmed(), Position{});
  world.mend(silent, leader);
  EXPECT_TRUE(world.run_until([&] { return archived.trimmed() == Position{30}; }, 20 * kMs));
}

TEST(Archive_R53, FullDiskStopsTheTrimsUntilTheUserTrims) {
  ArchivedWorld archived(quiet_world(1), {.fetches = false});
  World& world = archived.world();
  archived.disk(2).capacity_bytes = 4 * world.options().ring_bytes;
  add_writers(world);
  ASSERT_TRUE(world.run_until([&] { return !archived.status(2).warning.empty(); }, 200 * kMs));
  EXPECT_THAT(archived.status(2).fault, testing::IsEmpty()) << "the warning comes first";
  EXPECT_FALSE(await_laps(archived, 3));
  EXPECT_THAT(archived.status(2).fault, testing::HasSubstr("is full"));

  archived.trim(Position{archived.committed().value * 3 / 4});
  EXPECT_TRUE(await_laps(archived, 1));
  EXPECT_THAT(archived.status(2).fault, testing::IsEmpty());
  expect_sound(conclude_archived(archived), 1);
}

enum class Jumps : uint8_t { wall, monotonic };

void expect_no_early_trim(Jumps which) {
  constexpr uint64_t kAgeNs = 16 * kMs;
  ArchivedWorld archived(quiet_world(1), {.retention = {.age_ns = kAgeNs}});
  World& world = archived.world();
  add_writers(world);
  bool early = false;
  world.after_each_step([&] {
    const Position p = archived.trimmed();
    early = early || (p > Position{1} && archived.committed_at_ns(p) + kAgeNs > world.now() + kMs);
  });
  for (const int64_t years : {1, -3, 5}) {
    world.run_for(6 * kMs);
    for (const uint8_t id : world.ids()) {
      if (which == Jumps::wall) archived.wall_offset_ns[id] += years * kYearNs;
      if (which == Jumps::monotonic)
        world.machine(id).clock_offset_ns += 2 * static_cast<int64_t>(kAgeNs);
    }
  }
  world.run_for(3 * kMs);
  const Position appended = archived.committed();
  for (const auto& client : world.clients()) client->finish();
  EXPECT_TRUE(world.run_until([&] { return archived.trimmed() >= appended; }, 2 * kAgeNs));
  EXPECT_FALSE(early);
  world.run_for(kMs);
  EXPECT_GT(archive::position_before(archived.disk(1).segments().back()), Position{});
  EXPECT_NE(archived.disk(1).segments().front(), archive::segment_name(Position{}));
}

TEST(Retention_R53, WallClockThatJumpsTrimsNothingEarly) { expect_no_early_trim(Jumps::wall); }
TEST(Retention_R53, MonotonicClockThatJumpsTrimsNothingEarly) {
  expect_no_early_trim(Jumps::monotonic);
}

TEST(Archive_R70, VoterWithAFullDiskStopsNothingAndVotesAgain) {
  for (const bool leads : {false, true}) {
    WorldOptions options = quiet_world(1);
    options.demotes_absent = true;
    ArchivedWorld archived(options, {});
    World& world = archived.world();
    add_writers(world);
    ASSERT_TRUE(await_laps(archived, 1));
    const auto full = static_cast<uint8_t>(leads ? world.leader() : world.leader() % 3 + 1);
    archived.disk(full).capacity_bytes = 2 * world.options().ring_bytes;
    EXPECT_TRUE(await_laps(archived, 6));
    EXPECT_EQ(world.view().away, just(ReplicaId{full}));
    archived.disk(full).capacity_bytes = UINT64_MAX;
    EXPECT_TRUE(world.run_until([&] { return world.view().voters.count() == 3; }, 200 * kMs));
    expect_sound(conclude_archived(archived), 1);
  }
}

Outcome application_after_an_absence(uint64_t seed) {
  WorldOptions options = archived_machines(seed);
  options.demotes_absent = true;
  options.auto_apply = false;
  ArchivedWorld archived(options, {.applies_from_archive = seed % 2 == 1});
  World& world = archived.world();
  add_writers(world);
  EXPECT_TRUE(await_laps(archived, 1));
  world.kill(3, Death::power);
  const Machine& away = world.machine(3);
  const Position applied{away.applied};
  EXPECT_TRUE(await_laps(archived, 3));

  archived.late = just(away.id);
  world.heal();
  EXPECT_TRUE(
      world.run_until([&] { return away.replica->log().trimmed() > applied + 200; }, 50 * kMs));
  world.run_for(5 * kMs);  // a disk takes the base
  world.kill(3, Death::power);
  world.heal();
  EXPECT_LT(away.applied, away.replica->log().trimmed().value)
      << "it needs no state of another one";
  EXPECT_LE(away.replica->status().marks.applied.value, away.applied);

  archived.late = {};
  EXPECT_TRUE(world.run_until([&] { return world.view().voters.count() == 3; }, 200 * kMs));
  for (int round = 0; round < 6; ++round) {
    archived.trim(archived.committed());
    strike_an_archive(archived);
  }
  return conclude_archived(archived);
}

TEST(Archive_R53, ApplicationThatWasAwayReplaysTheArchive) {
  over_seeds(1, kArchiveSeeds, application_after_an_absence);
}

}  // namespace
}  // namespace caisson::simtest
