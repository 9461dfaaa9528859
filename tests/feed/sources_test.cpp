// SPDX-License-Identifier: BSD-3-Clause
// R57: how mirrors choose their sources, and what chains and trees carry.
#include <random>

#include "core/feed/tree.hpp"
#include "tests/feed/simulated.hpp"

namespace caisson::feed_test {
namespace {

TEST(Sources_R57, FollowersOfADeadRelayGoOnWithinASecond) {
  for (const Life death : {Life::refuses, Life::silent}) {
    Simulated all({.mirrors = 4});
    all.load_for(1000);
    all->set_life(1, death);
    all.load_for(900);
    EXPECT_GE(all->store(3).state().committed().value, 1890U);
    EXPECT_EQ(all.source_of(2), "host-0");
    EXPECT_EQ(all->status(3).source_changes, 0U);
    all->set_life(1, Life::runs);
    all.load_for(10'000, 10);
    all->run_for(10 * kMs);
    EXPECT_EQ(all.source_of(2), "host-1") << "the chain is as its files say again";
    EXPECT_EQ(all.held_by(3), all.committed);
  }
}

TEST(Sources_R57, AMirrorLeavesTheLeaderForAFollower) {
  Simulated all({.members = 3});
  all->member(0).tell(true, true);
  all.load_for(2000);
  EXPECT_EQ(all.source_of(0), "host-2");
  for (const size_t member : {1U, 2U}) all->set_life(all->host_of_member(member), Life::refuses);
  all.load_for(2000);
  EXPECT_EQ(all.source_of(0), "host-1");
}

TEST(Sources_R57, ASourceThatIsNoLongerAskedShowsNoOldProblem) {
  Simulated all({.members = 2});
  all->member(0).tell(true, true);
  all->set_life(all->host_of_member(1), Life::refuses);
  all->run_for(2000 * kMs);
  EXPECT_NE(all->status(0).sources.at(1).problem, "");
  all->member(0).tell(false, true);
  all->run_for(500 * kMs);
  all->set_life(all->host_of_member(1), Life::runs);
  all->run_for(10'000 * kMs);
  EXPECT_EQ(all->status(0).sources.at(1).problem, "");
}

TEST(Sources_R57, SilenceIsNotTakenForBeingUpToDate) {
  Simulated all({.members = 2, .mirrors = 3});
  all.load_for(1000);
  for (const size_t member : {0U, 1U}) all->member(member).tell(false, false);
  all->run_for(100 * kMs);
  EXPECT_EQ(all->status(2).state, "cut_off");
  EXPECT_FALSE(all->status(2).behind_entries);
  // Only the other member is back in the quorum.
  all->member(1).tell(false, true);
  all.append(1, 1, "further");
  all->member(1).commit();
  all->run_for(4000 * kMs);
  EXPECT_EQ(all.held_by(2).back(), "further");
  EXPECT_EQ(all->status(2).behind_entries, 0U);
}

TEST(Sources_R57, MirrorsThatNameEachOtherSettleOnAMember) {
  for (const size_t mirrors : {2U, 5U}) {
    Simulated all({.mirrors = mirrors, .cycle = true});
    all.load_for(100);
    all->run_for(30'000 * kMs);
    const auto changes = [&] {
      return all->status(0).source_changes + all->status(1).source_changes;
    };
    const uint64_t before = changes();
    all.load_for(100);
    all->run_for(60'000 * kMs);
    EXPECT_EQ(changes(), before);
    for (size_t mirror = 0; mirror < mirrors; ++mirror) {
      EXPECT_EQ(all->status(mirror).state, "following");
      EXPECT_EQ(all.held_by(mirror), all.committed);
    }
  }
}

TEST(Sources_R57, AMemberKnowsTheLagOfEachMirror) {
  Simulated all({.mirrors = 6, .fan_out = 2});
  all.load_for(100);
  all->run_for(3000 * kMs);
  all->set_life(5, Life::silent);
  all->run_for(10'000 * kMs);
  const feed::Report rows = all->member(0).roster().rows(all->now_ns());
  ASSERT_EQ(rows.size(), 6U);
  for (const auto& row : rows) {
    EXPECT_EQ(row.through, Position{100});
    EXPECT_EQ(row.unheard_ms > 9000, row.name == "host-5") << row.name << " " << row.unheard_ms;
  }
}

TEST(Sources_R57, ALongChainCarriesTheRateOfItsLinks) {
  Simulated all({.mirrors = 40, .link_bytes_per_s = 5e6, .ring_bytes = 1 << 20});
  all->run_for(1000 * kMs);
  all.load_for(1000, 4500);
  all->run_for(200 * kMs);
  EXPECT_EQ(all->store(39).state().committed(), Position{1000});
  EXPECT_EQ(all->status(39).skipped_entries + all->status(39).source_changes, 0U);
}

TEST(Sources_R57, ATreeHasALogarithmicDepth) {
  EXPECT_EQ(feed::ancestors_of(1, 2), std::vector<size_t>{});
  EXPECT_EQ(feed::ancestors_of(13, 2), (std::vector<size_t>{5, 1}));
  EXPECT_EQ(feed::ancestors_of(509, 2).size(), 7U);
  EXPECT_EQ(feed::ancestors_of(100, 1).size(), feed::kAncestorsMax);
  Simulated all({.mirrors = 62, .fan_out = 2, .ring_bytes = 1 << 20});
  all->run_for(2000 * kMs);
  EXPECT_EQ(all->status(61).depth, 5U);
}

TEST(Sources_R57, AllMirrorsEndWithTheLogWhateverHasDiedMeanwhile) {
  constexpr size_t kMirrors = 9;
  for (uint32_t seed = 1; seed <= 20 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 chance(seed);
    Simulated all(
        {.members = 3, .mirrors = kMirrors, .fan_out = 1 + seed % 3, .ring_bytes = 1 << 20});
    for (int step = 0; step < 60; ++step) {
      all->set_life(chance() % (kMirrors + 3), chance() % 2 == 0   ? Life::runs
                                               : chance() % 2 == 0 ? Life::refuses
                                                                   : Life::silent);
      all->member(chance() % 3).tell(chance() % 3 == 0, chance() % 4 != 0);
      all.load_for(5);
      all->run_for(chance() % 1500 * kMs);
    }
    for (size_t host = 0; host < kMirrors + 3; ++host) all->set_life(host, Life::runs);
    for (size_t member = 0; member < 3; ++member) all->member(member).tell(member == 0, true);
    all->run_for(40'000 * kMs);
    for (size_t mirror = 0; mirror < kMirrors; ++mirror) {
      EXPECT_EQ(all.held_by(mirror), all.committed) << mirror;
      const auto above = feed::ancestors_of(mirror, 1 + seed % 3);
      if (above.empty()) continue;
      EXPECT_EQ(all.source_of(mirror), "host-" + std::to_string(above.front()));
    }
  }
}

}  // namespace
}  // namespace caisson::feed_test
