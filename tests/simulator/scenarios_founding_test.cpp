// SPDX-License-Identifier: BSD-3-Clause
// P17: a place in the founding view belongs to the first region that took it. A region that is made
// anew for a founder has forgotten what it acknowledged, and has no vote.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/simulator/script.hpp"
#include "tests/simulator/world/day.hpp"

namespace caisson::simtest {
namespace {

constexpr log::QuorumSystem kMajority{};

WorldOptions founding_world(uint64_t seed, uint8_t replicas = 3, log::QuorumSystem quorum = {}) {
  WorldOptions o = quiet_world(seed, replicas);
  o.quorum = quorum;
  return o;
}

bool names_regions(World& world) {
  const log::Membership view = world.view();
  return !view.voters.empty() && !view.open();
}

// Two of three acknowledge while the third is away. One of them loses its region, which is made
// anew; the other one dies. The two that are left are a majority, and lack what was acknowledged.
Outcome made_anew_beside_one_that_was_away(uint64_t seed) {
  World world(founding_world(seed));
  Script script(world);
  const uint8_t leader = script.await_leader();
  if (leader == 0) return conclude(world);
  const auto others = script.others(leader);
  const uint8_t away = others[0], anew = others[1];
  world.kill(away);
  const bool acknowledged = script.append_acknowledged(leader);
  world.kill(leader);
  world.found_again(anew);
  world.start(away);
  world.run_for(40 * kMs);
  if (world.leader() != 0) world.breach("P17", "a region that was made anew has a vote");
  if (!world.machine(anew).replica->status().replaced) {
    world.breach("P17", "it is not told that its place is taken");
  }
  world.start(leader);
  script.await_service();
  return conclude(world, acknowledged);
}

TEST(Founding, RegionThatWasMadeAnewHasNoVote) {
  const Outcome sum = over_seeds(1, 24, made_anew_beside_one_that_was_away);
  EXPECT_GT(sum.constructed, 20u);
}

// A region is made anew at any moment from the first start on, while others come and go.
Outcome made_anew_at_any_moment(uint64_t seed) {
  constexpr log::QuorumSystem kSystems[] = {kMajority, kMajority, kAllCommit, {2}};
  const log::QuorumSystem quorum = kSystems[seed % 4];
  World world(founding_world(seed, 3, quorum));
  Script script(world);
  Random random(seed);
  const auto anew = static_cast<uint8_t>(random.between(1, 3));
  const auto away = static_cast<uint8_t>(anew % 3 + 1);
  const auto last = static_cast<uint8_t>(away % 3 + 1);
  ClientOptions client;
  client.pace_ns = 20 * kUs;
  client.session_permille = 0;
  add_clients(world, 1, client);
  const uint64_t moment_ns = seed * 20 * kUs;
  world.after(random.below(5 * kMs), [&, away] { world.kill(away); });
  world.run_for(moment_ns);
  world.found_again(anew);
  world.run_for(random.below(2 * kMs));
  world.kill(last);
  world.start(away);
  world.run_for(10 * kMs);
  world.start(away);
  world.start(last);
  const bool led = world.run_until([&] { return world.leader() != 0; }, 100 * kMs);
  // Where all copies commit, the lost one has to be replaced by those who elect without it.
  if (led && world.dismiss_the_lost()) world.run_for(5 * kMs);
  return conclude(world, led);
}

TEST(Founding, NothingIsLostWheneverARegionIsMadeAnew) {
  // A seed chooses the moment, so a sanitizer takes every fifth one and not the first few.
  constexpr uint64_t kStride = kSanitized ? 5 : 1;
  const Outcome sum = over_seeds(
      1, 300 / kStride, [](uint64_t seed) { return made_anew_at_any_moment(seed * kStride); });
  EXPECT_GT(sum.constructed, 250 / kStride);
}

// One of the founders does not receive the writes of the first leader.
Outcome a_founder_lags(uint64_t seed) {
  World world(founding_world(seed));
  Script script(world);
  const auto behind = static_cast<uint8_t>(1 + seed % 3);
  for (const uint8_t other : script.others(behind)) {
    world.fabric().hold(ReplicaId{other}, ReplicaId{behind});
  }
  const bool led = world.run_until([&] { return world.leader() != 0; }, 20 * kMs);
  if (led && world.leader() != behind) {
    world.breach("P17", "a leader serves before every founder knows the regions of the others");
  }
  for (const uint8_t other : script.others(behind)) {
    world.fabric().release(ReplicaId{other}, ReplicaId{behind});
  }
  script.await_service();
  if (!names_regions(world)) world.breach("P17", "the founding view names no regions");
  return conclude(world, !led);
}

TEST(Founding, NoReplicaServesBeforeEveryFounderKnowsTheRegions) {
  const Outcome sum = over_seeds(1, 24, a_founder_lags);
  EXPECT_GT(sum.constructed, 8u);
}

// The same on bad days as caisson-sim draws them, with all their other faults.
Outcome made_anew_on_a_bad_day(uint64_t seed) {
  Schedule day = draw_schedule(seed);
  day.world.replicas = std::max<uint8_t>(day.world.replicas, 3);
  add_made_anew_early(day, Random(seed));
  const Verdict verdict = run_day(day);
  Outcome outcome;
  outcome.violations = verdict.violations;
  outcome.trace = verdict.trace;
  outcome.constructed = verdict.totals.by_class[static_cast<size_t>(Fault::made_anew)];
  return outcome;
}

TEST(Founding, RegionThatIsMadeAnewOnABadDayCountsForNothing) {
  const Outcome sum = over_seeds(1, 100, made_anew_on_a_bad_day);
  EXPECT_GT(sum.constructed, 70u);
}

// Two of three are made anew, more than a majority can do without. Together they would found the
// log a second time; the third one knows better, and is asked.
Outcome two_are_made_anew(uint64_t seed) {
  World world(founding_world(seed));
  Script script(world);
  const uint8_t leader = script.await_service();
  if (leader == 0) return conclude(world);
  const auto others = script.others(leader);
  world.kill(leader);
  for (const uint8_t id : others) world.found_again(id);
  world.run_for(20 * kMs);
  if (world.leader() != 0) world.breach("P17", "a log is founded twice");
  world.start(leader);
  world.run_for(20 * kMs);
  if (world.leader() != 0) world.breach("P17", "regions that were made anew elect a leader");
  return conclude(world, true);
}

TEST(Founding, LogIsNotFoundedASecondTime) {
  const Outcome sum = over_seeds(1, 16, two_are_made_anew);
  EXPECT_GT(sum.constructed, 12u);
}

// A founder that is not there yet is waited for; one whose region is made anew meanwhile has its
// place all the same.
Outcome one_comes_late(uint64_t seed) {
  World world(founding_world(seed, seed % 2 == 0 ? 3 : 5));
  Script script(world);
  const auto late = static_cast<uint8_t>(1 + seed % 3);
  const auto anew = static_cast<uint8_t>(late % 3 + 1);
  world.kill(late);
  world.run_for(10 * kMs);
  if (world.leader() != 0) world.breach("P17", "a leader serves before every founder was there");
  world.found_again(anew);
  world.run_for(10 * kMs);
  world.start(late);
  const uint8_t leader = script.await_service();
  const bool whole =
      leader != 0 && names_regions(world) && world.admitted(world.machine(anew), world.view());
  if (!whole) world.breach("P17", "a founder that was made anew in time has no place");
  return conclude(world, whole);
}

TEST(Founding, FounderThatComesLateIsWaitedFor) {
  const Outcome sum = over_seeds(1, 16, one_comes_late);
  EXPECT_EQ(sum.constructed, 16u);
}

// Three replicas of the release that named no regions stop under load, and start again as today's.
Outcome upgraded_with_all_stopped(uint64_t seed) {
  WorldOptions o = founding_world(seed);
  o.old_release = true;
  World world(o);
  Script script(world);
  ClientOptions client;
  client.pace_ns = 10 * kUs;
  add_clients(world, 2, client);
  if (script.await_service() == 0) return conclude(world);
  for (const uint8_t id : world.ids())
    world.kill(id, seed % 2 == 0 ? Death::process : Death::power);
  world.run_for(20 * kMs);  // no message of theirs is under way any more
  for (const uint8_t id : world.ids()) {
    if (names_regions(world)) world.breach("P17", "a view names a region that has not answered");
    world.machine(id).old_release = false;
    world.start(id);
    world.run_for(5 * kMs);
  }
  const bool named = world.run_until([&] { return names_regions(world); }, 20 * kMs);
  if (!named) world.breach("P17", "the regions of an older cluster are never named");
  world.run_for(2 * kMs);
  // From here on it is as if it had been founded today.
  const uint8_t leader = script.await_leader();
  const auto others = script.others(leader);
  world.kill(others[0]);
  script.await_service();
  world.kill(leader);
  world.found_again(others[1]);
  world.start(others[0]);
  world.run_for(20 * kMs);
  if (world.leader() != 0) world.breach("P17", "a region that was made anew has a vote");
  world.start(leader);
  return conclude(world, named);
}

TEST(Founding, OlderClusterNamesItsRegionsOnceEveryVoterIsUpgraded) {
  const Outcome sum = over_seeds(1, 16, upgraded_with_all_stopped);
  EXPECT_GT(sum.constructed, 12u);
}

}  // namespace
}  // namespace caisson::simtest
