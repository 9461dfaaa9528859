// SPDX-License-Identifier: BSD-3-Clause
// P2, P3, P14, P23, P26: safety rules whose breach only shows in a history of its own.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/simulator/script.hpp"

namespace caisson::simtest {
namespace {

// P23: every control message arrives twice, and half of them late. A repeated grant request must
// not cut entries that were counted since the first one.
Outcome messages_come_again(uint64_t seed) {
  WorldOptions o = quiet_world(seed);
  o.message_twice_permille = 1000;
  o.message_late_permille = 500;
  o.message_late_ns_max = 1500 * kUs;
  World world(o);
  Script script(world);
  for (int round = 0; round < 5; ++round) {
    const uint8_t id = script.await_leader();
    if (id == 0) break;
    // Append while only one follower receives the entries, then kill the leader.
    const std::vector<uint8_t> others = script.others(id);
    world.cut(id, others[0], true, false);
    for (uint64_t i = world.random().between(3, 9); i > 0; --i) {
      script.append_acknowledged(id);
      world.run_for(world.random().below(200 * kUs));
    }
    world.kill(id);
    world.mend(id, others[0]);
    script.await_service();
    world.start(id);
    world.run_for(2 * kMs);
  }
  return conclude(world);
}

TEST(Grants_P23, RepeatedGrantRequestCutsNoCountedEntry) { over_seeds(1, 40, messages_come_again); }

// P23: c replies to a candidate whose log ends in the same term as its own, and grants it the ring
// behind its tail. The candidate then adopts a third log, of a later term, that diverges from the
// log of c below that tail. The grant does not cover the bytes there.
Outcome granted_behind_what_is_not_chosen(uint64_t seed) {
  World world(quiet_world(seed, 5));
  Script script(world);
  const uint8_t a = script.await_service();
  world.run_for(kMs);
  // Append four entries that only a and c hold, then kill a and cut c off.
  const uint8_t c = script.others(a)[0];
  for (const uint8_t id : world.ids()) {
    if (id != a && id != c) world.fabric().hold(ReplicaId{a}, ReplicaId{id}, script.tail(a));
  }
  for (int i = 0; i < 4; ++i) script.append(a);
  world.run_for(60 * kUs);
  world.isolate(c);
  world.kill(a);
  script.release_all(a);
  const auto of_three = [&](uint8_t id) { return id != a && id != c; };
  // Wait until one of the other three is elected, d. Kill it: no other replica has its term start.
  uint8_t d = 0;
  for (const uint8_t id : world.ids()) {
    if (of_three(id)) script.hold_all(id);
  }
  world.run_until(
      [&] {
        for (const uint8_t id : world.ids()) {
          if (of_three(id) &&
              world.machine(id).replica->status().role == replication::Role::attaching)
            d = id;
        }
        return d != 0;
      },
      100 * kMs);
  if (d == 0) return conclude(world);
  world.run_for(40 * kUs);
  world.kill(d);
  // The other two ask for votes in vain. With d they are a quorum.
  const auto asks = [&](uint8_t id) {
    return of_three(id) && id != d &&
           world.machine(id).replica->status().role == replication::Role::asking;
  };
  world.run_until(
      [&] {
        const auto ids = world.ids();
        return std::any_of(ids.begin(), ids.end(), asks);
      },
      100 * kMs);
  for (const uint8_t id : world.ids()) {
    if (of_three(id)) script.release_all(id);
    if (id != c) world.mend(id, c), world.mend(c, id);
  }
  world.start(d);
  // Slow d and c down, so that neither is the next candidate, and c replies last.
  world.machine(d).slowness = 20;
  world.machine(c).slowness = 100;
  const uint8_t next = script.await_leader();
  world.run_for(2 * kMs);
  world.machine(d).slowness = world.machine(c).slowness = 1;
  world.run_for(20 * kMs);
  const bool constructed =
      next != 0 && next != c && next != d && world.machine(c).replica->status().repairs > 0;
  if (next == 0) return conclude(world);
  // Append entries that only `next`, a and c hold. Then kill `next` and a, so that only c has them.
  world.start(a);
  world.run_for(5 * kMs);
  for (const uint8_t id : world.ids()) {
    if (of_three(id) && id != next) world.isolate(id);
  }
  for (int i = 0; i < 3; ++i) script.append_acknowledged(next);
  world.kill(next);
  world.kill(a);
  for (const uint8_t id : world.ids()) {
    for (const uint8_t other : world.ids()) {
      if (id != other) world.mend(id, other);
    }
  }
  script.await_service();
  return conclude(world, constructed);
}

TEST(Grants_P23, GrantIsValidOnlyForTheDivergenceOfItsSealReply) {
  const Outcome sum = over_seeds(1, 60, granted_behind_what_is_not_chosen);
  EXPECT_GT(sum.constructed, 10u);
}

// P26: b has a hole with old entries behind it. The repair fills the hole with the same bytes that
// were lost. The old entries then continue the chain before those of the new leader have arrived.
Outcome leftovers_behind_a_filled_hole(uint64_t seed) {
  World world(quiet_world(seed));
  Script script(world);
  const uint8_t a = script.await_service();
  world.run_for(kMs);
  const std::vector<uint8_t> others = script.others(a);
  const uint8_t b = others[0];
  const uint8_t c = others[1];
  // Append six entries: b lacks the first one, and c has only that.
  const Offset hole = script.tail(a);
  const Offset behind = hole + kEntryBytes;
  world.fabric().hold(ReplicaId{a}, ReplicaId{b}, hole);
  world.fabric().hold(ReplicaId{a}, ReplicaId{c}, behind);
  world.fabric().hold(ReplicaId{c}, ReplicaId{b}, behind);
  for (int i = 0; i < 6; ++i) script.append(a);
  world.run_for(50 * kUs);
  world.fabric().land_now(ReplicaId{a}, ReplicaId{b}, [&](Offset at) { return at >= behind; });
  world.run_for(20 * kUs);
  // Kill the leader, and let c fill the hole, but send b no entry behind it yet.
  world.kill(a);
  script.release_all(a);
  world.run_until([&] { return world.machine(b).replica->log().tail().end >= behind; }, 20 * kMs);
  world.run_for(world.random().below(60 * kUs));
  const bool constructed = script.tail(b) > behind && script.tail(c) <= behind + kEntryBytes;
  world.fabric().release(ReplicaId{c}, ReplicaId{b});
  const uint8_t next = script.await_service();
  if (next != 0) world.kill(next);
  world.start(a);
  script.await_service();
  if (next != 0) world.start(next);
  return conclude(world, constructed);
}

TEST(Leftovers_P26, OldEntriesBehindAFilledHoleAreNotCounted) {
  const Outcome sum = over_seeds(1, 60, leftovers_behind_a_filled_hole);
  EXPECT_GT(sum.constructed, 3u);
}

// P3: a longer log of an older term meets a shorter one of a later term, which holds acknowledged
// entries.
Outcome longer_but_older(uint64_t seed) {
  World world(quiet_world(seed));
  Script script(world);
  const uint8_t a = script.await_service();
  world.run_for(kMs);
  script.hold_all(a, script.tail(a));
  for (int i = 0; i < 12; ++i) script.append(a);
  world.run_for(60 * kUs);
  world.kill(a, Death::power);
  script.release_all(a);
  // In every other run, b dies before its follower learns of any commit in its term. The commit
  // mark of that follower then does not speak against the longer log, and only the terms do.
  const uint8_t b = seed % 2 == 0 ? script.await_service() : script.await_leader();
  if (b != 0) world.kill(b);
  world.start(a);
  script.await_service();
  if (b != 0) world.start(b);
  return conclude(world);
}

TEST(Election_P3, TheLastTermWinsNotTheLongestLog) { over_seeds(1, 60, longer_but_older); }

// P2: a seal reply covers entries that were visible, and not yet flushed. The candidate adopts
// them, so they must survive a power cut of the replica that replied.
Outcome unflushed_at_the_seal(uint64_t seed) {
  World world(quiet_world(seed));
  Script script(world);
  const uint8_t a = script.await_service();
  world.run_for(kMs);
  const std::vector<uint8_t> others = script.others(a);
  const uint8_t b = others[0];
  const uint8_t c = others[1];
  world.fabric().hold(ReplicaId{a}, ReplicaId{c}, script.tail(a));
  for (int i = 0; i < 3; ++i) script.append(a);
  world.run_for(world.random().between(1, 12) * kUs);
  world.kill(a, Death::power);
  script.release_all(a);
  script.await_service();
  world.kill(c);
  world.kill(b, Death::power);
  world.start(a);
  world.start(b);
  script.await_service();
  world.start(c);
  return conclude(world);
}

TEST(Seal_P2, EntriesInASealReplySurviveAPowerCut) { over_seeds(1, 120, unflushed_at_the_seal); }

// P14: a follower comes back with an older commit mark. The repair starts at the last entry that
// both replicas hold, not at that mark, because no other replica may hold the acknowledged entries
// in between.
Outcome back_with_an_older_mark(uint64_t seed) {
  World world(quiet_world(seed));
  Script script(world);
  const uint8_t a = script.await_service();
  world.run_for(kMs);  // so that no mark is behind yet in the next election
  world.kill(a);
  const uint8_t b = script.await_leader();
  if (b == 0) return conclude(world);
  const uint8_t c = static_cast<uint8_t>(6 - a - b);
  world.run_for(kMs);
  const Offset from = script.tail(b);
  for (int i = 0; i < 5; ++i) script.append_acknowledged(b);
  world.kill(c);
  world.fabric().hold(ReplicaId{b}, ReplicaId{c}, from);
  world.start(c);
  world.run_for(world.random().between(500, 2500) * kUs);
  world.kill(b);
  world.fabric().release(ReplicaId{b}, ReplicaId{c});
  world.start(a);
  script.await_service();
  world.start(b);
  return conclude(world);
}

TEST(Repair_P14, RepairStartsAtTheDivergence) { over_seeds(1, 30, back_with_an_older_mark); }

}  // namespace
}  // namespace caisson::simtest
