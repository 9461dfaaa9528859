// SPDX-License-Identifier: BSD-3-Clause
// P27: memory that went back in time has no vote. Its mark knows, or a replica that runs.
#include <gtest/gtest.h>

#include "tests/simulator/script.hpp"

namespace caisson::simtest {
namespace {

struct Cast {
  uint8_t a = 0;  // leads, and has X acknowledged with c's copy
  uint8_t b = 0;  // lacks X
  uint8_t c = 0;  // is put back to a time before X
};

// X is acknowledged by {a, c}, while nothing that a writes reaches b.
bool acknowledge_without_b(World& world, Script& script, const Cast& cast) {
  world.fabric().hold(ReplicaId{cast.a}, ReplicaId{cast.b}, script.tail(cast.a));
  const bool built = script.append_acknowledged(cast.a);
  world.run_for(2 * kMs);  // c's cursor is persistent, and known to its mark
  return built && world.leader() == cast.a;
}

Cast cast_of(Script& script) {
  const uint8_t a = script.await_leader();
  if (a == 0) return {};
  const auto others = script.others(a);
  return {a, others[0], others[1]};
}

// Only c's region is put back; its mark stays. a is dead meanwhile, so {b, c} would be a quorum.
Outcome put_back_under_its_mark(uint64_t seed) {
  World world(quiet_world(seed));
  Script script(world);
  const Cast cast = cast_of(script);
  if (cast.a == 0) return conclude(world);
  script.append_acknowledged(cast.a);
  world.run_for(kMs);
  const OldMemory old = world.copy_memory(cast.c);
  const bool built = acknowledge_without_b(world, script, cast);
  world.kill(cast.a, Death::power);
  world.put_back(cast.c, old, false);
  Machine& c = world.machine(cast.c);
  c.wrecked = true;
  for (int attempt = 0; attempt < 2; ++attempt) {
    if (world.start(cast.c)) {
      world.breach("P27", "a region that is older than its mark is trusted");
    } else if (c.refused != Code::amnesia) {
      world.breach("P27", "it is refused as " + std::string(name(c.refused)));
    }
  }
  world.fabric().release(ReplicaId{cast.a}, ReplicaId{cast.b});
  world.run_for(10 * kMs);
  world.start(cast.a);
  return conclude(world, built);
}

TEST(Rollback_P27, ARegionThatIsOlderThanItsMarkHasNoVote) {
  const Outcome sum = over_seeds(1, 20, put_back_under_its_mark);
  EXPECT_GT(sum.constructed, 15u);
}

// The whole of c is put back, its mark, too; b has heard of its later incarnation.
Outcome put_back_whole(uint64_t seed) {
  WorldOptions options = quiet_world(seed);
  // If b is second in turn, then c stands first, and hears of its past in a reply.
  options.adjust = [](replication::ReplicaOptions& replica) { replica.stagger_ns = 4 * kMs; };
  World world(options);
  Script script(world);
  const Cast cast = cast_of(script);
  if (cast.a == 0) return conclude(world);
  script.append_acknowledged(cast.a);
  world.run_for(kMs);
  const OldMemory old = world.copy_memory(cast.c);
  for (int restart = 0; restart < 2; ++restart) {
    world.kill(cast.c);
    // It says hello to whoever it can reach, until its leader has found it.
    world.cut(cast.a, cast.c);
    world.cut(cast.c, cast.a);
    world.start(cast.c);
    world.run_for(kMs);
    world.mend(cast.a, cast.c);
    world.mend(cast.c, cast.a);
    world.run_for(4 * kMs);
  }
  const bool built = acknowledge_without_b(world, script, cast);
  world.kill(cast.a, Death::power);
  world.put_back(cast.c, old, true);
  world.start(cast.c);
  world.fabric().release(ReplicaId{cast.a}, ReplicaId{cast.b});
  world.run_for(10 * kMs);
  Machine& c = world.machine(cast.c);
  if (built && world.leader() != 0) {
    world.breach("P27", "a replica leads with the vote of one that has forgotten");
  }
  if (built && (!c.up() || !c.replica->status().forgot)) {
    world.breach("P27", "a replica that is told what it has forgotten does not say so");
  }
  // It stays so.
  world.kill(cast.c);
  c.wrecked = true;
  if (built && world.start(cast.c)) world.breach("P27", "a restart makes it forget that, too");
  world.start(cast.a);
  return conclude(world, built);
}

TEST(Rollback_P27, ReplicaThatForgotWhatAPeerRemembersHasNoVote) {
  const Outcome sum = over_seeds(1, 20, put_back_whole);
  EXPECT_GT(sum.constructed, 12u);
}

// The same incarnation and promise, but entries are gone: the leader that counted them knows. It
// dies before it has copied them again.
Outcome put_back_within_an_incarnation(uint64_t seed) {
  World world(quiet_world(seed));
  Script script(world);
  const Cast cast = cast_of(script);
  if (cast.a == 0) return conclude(world);
  script.append_acknowledged(cast.a);
  world.run_for(kMs);
  const OldMemory old = world.copy_memory(cast.c);
  const bool built = acknowledge_without_b(world, script, cast);
  world.put_back(cast.c, old, true);
  world.fabric().hold(ReplicaId{cast.a}, ReplicaId{cast.c});
  world.start(cast.c);
  Machine& c = world.machine(cast.c);
  const bool told = world.run_until(
      [&] { return c.up() && c.replica->status().role == replication::Role::damaged; }, 5 * kMs);
  if (built && !told)
    world.breach("P27", "a replica does not learn that it lacks what was counted");
  world.kill(cast.a, Death::power);
  world.fabric().release(ReplicaId{cast.a}, ReplicaId{cast.b});
  world.fabric().release(ReplicaId{cast.a}, ReplicaId{cast.c});
  world.run_for(10 * kMs);
  world.start(cast.a);
  return conclude(world, built);
}

TEST(Rollback_P27, ReplicaThatLacksCountedEntriesIsDamaged) {
  const Outcome sum = over_seeds(1, 20, put_back_within_an_incarnation);
  EXPECT_GT(sum.constructed, 15u);
}

// The limit: nobody who runs remembers more. When the one that does returns, both it and the leader
// say what the log lacks.
TEST(Rollback_P27, AContradictionIsReportedWhenItsWitnessReturns) {
  uint64_t built = 0;
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    World world(quiet_world(seed));
    Script script(world);
    const Cast cast = cast_of(script);
    ASSERT_NE(cast.a, 0);
    script.append_acknowledged(cast.a);
    world.run_for(kMs);
    const OldMemory old = world.copy_memory(cast.c);
    if (!acknowledge_without_b(world, script, cast)) continue;
    const Position x = script.tail_position(cast.a);
    world.kill(cast.a, Death::power);
    world.kill(cast.b);
    world.put_back(cast.c, old, true);
    world.start(cast.b);
    world.start(cast.c);
    const uint8_t next = script.await_service();
    // Not before: what was on its way would still get into b's ring.
    world.fabric().release(ReplicaId{cast.a}, ReplicaId{cast.b});
    if (next == 0 || next == cast.a) continue;
    ++built;
    world.start(cast.a);
    const auto said = [&] {
      return world.machine(cast.a).replica->status().contradiction.through == x;
    };
    EXPECT_TRUE(world.run_until(said, 50 * kMs)) << "seed " << seed;
    std::array<replication::PeerStatus, 8> peers;
    const size_t count = world.machine(world.leader()).replica->peers(peers);
    bool found = false;
    for (size_t i = 0; i < count; ++i) {
      found |= peers[i].id.value == cast.a && peers[i].contradiction.through == x;
    }
    EXPECT_TRUE(found) << "seed " << seed;
  }
  EXPECT_GT(built, 5u);
}

// The replica that forgot has led, in a term that only the witness knows of, and may lead again.
// The witness may hold the later term: still it does not lead, and does not keep the others from
// it, even if their leader dies when it returns.
TEST(Rollback_P27, ReturningWitnessDoesNotStopElections) {
  uint64_t built = 0, leads_again = 0;
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    World world(quiet_world(seed));
    Script script(world);
    const uint8_t away = script.await_leader();
    ASSERT_NE(away, 0);
    script.append_acknowledged(away);
    world.run_for(kMs);
    std::map<uint8_t, OldMemory> old;
    for (const uint8_t id : script.others(away)) old.emplace(id, world.copy_memory(id));
    world.kill(away);
    const uint8_t forgets = script.await_service();
    ASSERT_NE(forgets, 0);
    const Position forgotten = script.tail_position(forgets);
    uint8_t witness = 0;
    for (const auto& [id, copy] : old) witness = id == forgets ? witness : id;
    world.run_for(2 * kMs);
    for (const auto& [id, copy] : old) world.kill(id);
    world.put_back(forgets, old.at(forgets), true);
    world.start(away);
    world.start(forgets);
    const uint8_t next = script.await_leader();
    ASSERT_NE(next, 0);
    const uint64_t kept = script.append(next);
    if (!world.run_until([&] { return script.acknowledged(kept); }, 20 * kMs)) continue;
    ++built;
    leads_again += next == forgets ? 1 : 0;
    if (seed % 2 == 0) world.kill(next);
    world.start(witness);
    world.run_for(10 * kMs);
    world.start(next);
    const auto said = [&] {
      return world.machine(witness).replica->status().contradiction.through >= forgotten;
    };
    EXPECT_TRUE(world.run_until(said, 4 * kMs)) << "elections come to nothing";
    const uint8_t leader = script.await_service();
    ASSERT_NE(leader, 0);
    EXPECT_NE(leader, witness);
    EXPECT_EQ(world.machine(leader).replica->log().term_at(script.position(kept)),
              script.term(kept));
  }
  EXPECT_GT(built, 30u);
  EXPECT_GT(leads_again, 5u);
}

}  // namespace
}  // namespace caisson::simtest
