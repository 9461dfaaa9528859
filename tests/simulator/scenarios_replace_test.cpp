// SPDX-License-Identifier: BSD-3-Clause
// S15: a voter that lost its memory gives its place to the region that it has now, in one change
// that the leader carries through; one that has not lost it stays as it is.
#include <gtest/gtest.h>

#include <array>

#include "tests/simulator/script.hpp"

namespace caisson::simtest {
namespace {

ReplicaSet three() { return just(ReplicaId{1}) | just(ReplicaId{2}) | just(ReplicaId{3}); }

bool whole(const World& world) {
  const log::Membership now = world.view();
  return now.settled() && now.voters == three();
}

// Asked once, and never again.
Outcome asked_once(uint64_t seed) {
  World world(quiet_world(seed, 3));
  Script script(world);
  add_clients(world, 2);
  const uint8_t id = script.await_service();
  if (id == 0) return conclude(world);
  const uint8_t lost = script.others(id)[seed % 2];
  world.run_for(world.random().below(2 * kMs));
  world.destroy(lost);
  const ReplicaSet it = just(ReplicaId{lost});
  const MemberChange replace{.add = it, .remove = it};
  Code code = Code::not_found;
  world.run_until([&] { return (code = world.change(replace)) == Code::ok; }, 50 * kMs);
  const auto has_a_vote = [&] {
    return whole(world) && world.view().births[lost] == world.machine(lost).birth;
  };
  if (code == Code::ok && world.leader() == id && !world.run_until(has_a_vote, 150 * kMs) &&
      world.leader() == id) {
    world.breach("LIVE", "the leader does not carry it through: " + world.describe());
  }
  return conclude(world, has_a_vote());
}

TEST(LostRegion_S15, LostRegionIsReplacedByOneRequest) {
  const Outcome sum = over_seeds(1, 30, asked_once);
  EXPECT_GT(sum.constructed, 20u);
}

// The leader dies at any step of it; whoever asks on gets there.
Outcome leader_dies(uint64_t seed) {
  World world(quiet_world(seed, 3));
  Script script(world);
  add_clients(world, 2);
  const uint8_t id = script.await_service();
  if (id == 0) return conclude(world);
  const uint8_t lost = script.others(id)[0];
  world.destroy(lost);
  const ReplicaSet it = just(ReplicaId{lost});
  const MemberChange replace{.add = it, .remove = it};
  world.run_until([&] { return world.change(replace) == Code::ok; }, 50 * kMs);
  world.kill_at(id, "", 1 + world.random().below(100));
  world.after(world.random().between(1, 20) * kMs, [&world, id] { world.start(id); });
  world.after(40 * kMs, [&world, id] { world.start(id); });
  uint64_t next_ns = 0;
  const auto has_a_vote = [&] {
    if (whole(world) && world.view().births[lost] == world.machine(lost).birth) return true;
    if (world.now() >= next_ns) {
      next_ns = world.now() + 500 * kUs;
      (void)world.change(replace);
    }
    return false;
  };
  if (!world.run_until(has_a_vote, 200 * kMs)) {
    world.breach("LIVE", "it is not replaced: " + world.describe());
  }
  return conclude(world);
}

TEST(LostRegion_S15, LostRegionIsReplacedAlthoughTheLeaderDies) {
  const Outcome sum = over_seeds(1, 30, leader_dies);
  EXPECT_GT(sum.committed, 500u);
}

// The leader knows only a lost region of the replica when it takes the one request to admit it.
enum class Admitted : uint8_t { as_voter, as_voter_by_two_leaders, as_learner, as_learner_again };

Outcome admitted_before_its_hello(uint64_t seed, Admitted how) {
  constexpr uint8_t kSpare = 4;
  WorldOptions options = quiet_world(seed, 3);
  options.spares = 1;
  World world(options);
  Script script(world);
  const uint8_t id = script.await_service();
  if (id == 0) return conclude(world);
  world.run_for(10 * kMs);  // the first region sends `Hello`
  const ReplicaSet it = just(ReplicaId{kSpare});
  const bool learns = how == Admitted::as_learner || how == Admitted::as_learner_again;
  const MemberChange admit = learns ? MemberChange{.learn = it} : MemberChange{.add = it};
  if (how == Admitted::as_learner_again) {
    (void)world.change(admit);
    world.run_for(10 * kMs);
    world.kill(kSpare);
    world.run_for(2 * kMs);
  }
  const uint64_t former = world.machine(kSpare).birth;
  world.destroy(kSpare);
  if (world.change(admit) != Code::ok || world.view().births[kSpare] != former)
    return conclude(world, false);
  if (how == Admitted::as_voter_by_two_leaders) {
    world.cut(kSpare, id, false, true);
    world.run_for(2 * kMs);
    world.kill(id);
    script.await_successor(id);
    world.start(id);
    world.mend(kSpare, id);
  }
  const auto takes_part = [&] {
    const log::Membership now = world.view();
    return now.settled() && (learns ? now.learners : now.voters).has(ReplicaId{kSpare}) &&
           world.admitted(world.machine(kSpare), now);
  };
  if (!world.run_until(takes_part, 150 * kMs)) {
    world.breach("LIVE", "the view still names the lost region: " + world.describe());
  }
  return conclude(world, true);
}

TEST(Admission_R43, OneRequestBeforeTheHelloOfANewRegionAdmitsThatRegion) {
  for (const Admitted how : {Admitted::as_voter, Admitted::as_voter_by_two_leaders,
                             Admitted::as_learner, Admitted::as_learner_again}) {
    const Outcome sum =
        over_seeds(1, 10, [how](uint64_t seed) { return admitted_before_its_hello(seed, how); });
    EXPECT_GT(sum.constructed, 7u);
  }
}

Outcome healthy(uint64_t seed) {
  World world(quiet_world(seed, 3));
  Script script(world);
  const uint8_t id = script.await_service();
  if (id == 0) return conclude(world);
  world.run_for(2 * kMs);
  const View before = world.view().view;
  for (const uint8_t each : std::array<uint8_t, 3>{1, 2, 3}) {
    const ReplicaSet it = just(ReplicaId{each});
    const Code code = world.change({.add = it, .remove = it});
    if (code == Code::ok || world.view().view != before) {
      world.breach("R25", "replica " + std::to_string(each) + " is let go, and is healthy (" +
                              std::string(name(code)) + ")");
    }
  }
  return conclude(world, true);
}

TEST(Membership_R25, HealthyVoterIsNotReplacedByItself) {
  const Outcome sum = over_seeds(1, 20, healthy);
  EXPECT_GT(sum.constructed, 15u);
}

}  // namespace
}  // namespace caisson::simtest
