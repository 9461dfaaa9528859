// SPDX-License-Identifier: BSD-3-Clause
// H1, H1', H3, H4, H5, H6, H9, H11, H15, H16: divergent suffixes, late writes, leftovers. Each
// history is built by hand.
#include <gtest/gtest.h>

#include "tests/simulator/script.hpp"

namespace caisson::simtest {
namespace {

// A leader whose last entries no other replica holds, and the leader after it.
struct Diverged {
  uint8_t old = 0;
  uint8_t next = 0;  // 0: it did not come about
  Offset from;       // the logs of the two agree below
};

// `old` appends `orphans` entries that reach no other replica, and is cut off. `next` then has four
// entries acknowledged in their place.
Diverged diverge(World& world, Script& script, int orphans) {
  Diverged logs;
  logs.old = script.await_service();
  logs.from = script.tail(logs.old);
  script.hold_all(logs.old, logs.from);
  for (int i = 0; i < orphans; ++i) script.append(logs.old);
  world.run_for(60 * kUs);
  world.isolate(logs.old);
  logs.next = script.await_successor(logs.old);
  for (int i = 0; logs.next != 0 && i < 4; ++i) script.append_acknowledged(logs.next);
  return logs;
}

// H1: an entry is lost on the way to the followers, and those behind it arrive. Then the leader
// dies.
Outcome hole_below_the_tail(uint64_t seed) {
  World world(quiet_world(seed));
  Script script(world);
  const uint8_t id = script.await_leader();
  for (int i = 0; i < 3; ++i) script.append_acknowledged(id);
  // Append one entry that no follower receives, and three behind it that most of them do.
  script.hold_all(id, script.tail(id));
  script.append(id);
  const Offset behind = script.tail(id);
  for (int i = 0; i < 3; ++i) script.append(id);
  world.run_for(50 * kUs);
  for (const uint8_t other : script.others(id)) {
    if (world.random().permille(800)) {
      world.fabric().land_now(ReplicaId{id}, ReplicaId{other},
                              [&](Offset at) { return at >= behind; });
    }
  }
  world.run_for(20 * kUs);
  // Kill the leader, and append under the next one.
  world.kill(id, world.random().permille(500) ? Death::process : Death::power);
  script.release_all(id);
  const uint8_t next = script.await_leader();
  if (next != 0) {
    script.append_acknowledged(next);
    script.append_acknowledged(next);
  }
  world.start(id);
  return conclude(world);
}

TEST(Gap_H1, NothingAboveAHoleIsEverExposed) { over_seeds(1, 40, hole_below_the_tail); }

// H1': X is on the dead leader, and on its way to a second replica. The other two commit other
// entries in its place. Then X arrives late, and is on two of three replicas. It must not be
// committed below those entries.
Outcome found_on_two_later(uint64_t seed) {
  World world(quiet_world(seed));
  Script script(world);
  const uint8_t first = script.await_leader();
  for (int i = 0; i < 3; ++i) script.append_acknowledged(first);
  // Append X, hold it on its way, and kill the leader.
  script.hold_all(first, script.tail(first));
  const uint64_t x = script.append(first);
  const Position at = script.tail_position(first);
  world.run_for(50 * kUs);
  world.kill(first);
  const uint8_t second = script.await_leader();
  if (second == 0) return conclude(world);
  // Commit other entries without X.
  bool chosen = true;
  for (int i = 0; i < 4; ++i) chosen = script.append_acknowledged(second) && chosen;
  const Term term = world.machine(second).replica->log().term_at(at);
  // Let X arrive. Its leader comes back while the second one is away.
  script.release_all(first);
  world.run_for(500 * kUs);
  world.kill(second, seed % 2 == 0 ? Death::process : Death::power);
  world.start(first);
  const uint8_t third = script.await_service();
  if (third == 0) return conclude(world);
  // Expect that the third leader holds the committed entries, and not X.
  if (world.machine(third).replica->log().term_at(at) != term) {
    world.breach("I2", "the history that was chosen is not that of the later leader");
  }
  if (script.acknowledged(x))
    world.breach("I5", "X is acknowledged though others are in its place");
  world.start(second);
  return conclude(world, chosen && term != Term{});
}

TEST(Gap_H1Prime, LateEntryIsNotCommittedBelowItsSuccessors) {
  const Outcome sum = over_seeds(1, 24, found_on_two_later);
  EXPECT_EQ(sum.constructed, 24u);
  EXPECT_GT(sum.lines_refused, 0u);
}

// H1, H15: cache lines arrive late and in any order while others are reported. Then the power
// fails.
Outcome late_lines(uint64_t seed) {
  WorldOptions o = quiet_world(seed);
  o.fabric.scatter_permille = 900;
  o.fabric.late_permille = 60;
  o.fabric.late_ns_max = 300 * kUs;
  o.fabric.early_placed_permille = 900;
  World world(o);
  Script script(world);
  ClientOptions c;
  c.pace_ns = 8 * kUs;
  c.replicated_permille = 300;
  add_clients(world, 3, c);
  for (int round = 0; round < 3; ++round) {
    const uint8_t id = script.await_leader();
    if (id == 0) break;
    world.run_for(world.random().between(200, 2000) * kUs);
    if (seed % 2 == 0) {
      world.power_cut_all();
    } else {
      world.kill(id);
      world.run_for(world.random().below(3 * kMs));
    }
    for (const uint8_t each : world.ids()) world.start(each);
  }
  return conclude(world);
}

TEST(PowerCut_H15, NoHoleBelowAnAcknowledgedEntryAfterAPowerCut) { over_seeds(1, 40, late_lines); }

// H3: the queued writes of a paused leader go out after the next one has filled the same bytes.
Outcome queue_of_a_deposed_leader(uint64_t seed) {
  World world(quiet_world(seed));
  Script script(world);
  const uint8_t id = script.await_service();
  // Pause the leader with four entries in its queue, and append under the next one.
  script.hold_all(id, script.tail(id) + (world.random().permille(500) ? 0 : 64));
  for (int i = 0; i < 4; ++i) script.append(id);
  world.run_for(40 * kUs);
  world.pause(id);
  const uint8_t next = script.await_successor(id);
  for (int i = 0; next != 0 && i < 4; ++i) script.append_acknowledged(next);
  // Let the queue go out, then the leader continue.
  script.release_all(id);
  world.run_for(world.random().between(100, 1000) * kUs);
  world.resume(id);
  world.run_for(kMs);
  return conclude(world);
}

TEST(LateWrites_H3, QueuedWritesOfADeposedLeaderChangeNothing) {
  const Outcome sum = over_seeds(1, 30, queue_of_a_deposed_leader);
  EXPECT_GT(sum.lines_refused, 10u);
}

// H4: a new leader rewrites a divergent suffix, and dies half way. Valid old entries remain behind
// the torn one.
Outcome torn_repair(uint64_t seed) {
  WorldOptions o = quiet_world(seed);
  o.fabric.scatter_permille = 1000;
  World world(o);
  Script script(world);
  const auto [a, b, from] = diverge(world, script, 4);
  if (b == 0) return conclude(world);
  // Let b repair the ring of a, up to a random offset.
  world.fabric().hold(ReplicaId{b}, ReplicaId{a}, from + 64 * world.random().below(14));
  script.reconnect(a);
  world.fabric().hold(ReplicaId{b}, ReplicaId{a}, from + 64 * world.random().below(14));
  world.run_for(world.random().between(500, 3000) * kUs);
  // Kill b, and let a take part in the next election.
  world.kill(b, world.random().permille(500) ? Death::process : Death::power);
  if (world.random().permille(500)) world.kill(a, Death::power);
  script.release_all(b);
  world.start(a);
  script.await_service();
  world.start(b);
  return conclude(world);
}

TEST(Leftovers_H4, ALeftoverTailNeverContinuesANewLog) { over_seeds(1, 60, torn_repair); }

// H5: all entries have one size over many laps of the ring, so that a stale one lies exactly where
// the next one is expected.
Outcome previous_lap(uint64_t seed) {
  WorldOptions o = quiet_world(seed);
  o.ring_bytes = 128 * 1024;
  o.entry_bytes_max = 4 * 1024;
  o.fabric.scatter_permille = 700;
  o.fabric.own_persist_ns_max = 10 * kUs;
  World world(o);
  Script script(world);
  ClientOptions c;
  c.payload_max = 0;
  c.large_permille = 0;
  c.session_permille = 0;
  c.batch_permille = 0;
  c.claim_permille = 0;
  c.pace_ns = 6 * kUs;
  add_clients(world, 2, c);
  Offset end;
  for (int round = 0; round < 3; ++round) {
    const uint8_t id = script.await_leader();
    if (id == 0) break;
    end = script.tail(id) + o.ring_bytes + world.random().below(o.ring_bytes / 2);
    world.run_until([&] { return world.leader() != 0 && script.tail(world.leader()) > end; },
                    40 * kMs);
    world.power_cut_all();
    for (const uint8_t each : world.ids()) world.start(each);
  }
  Outcome outcome = conclude(world);
  outcome.constructed = end.value > 2 * o.ring_bytes && outcome.committed * 64 > 2 * o.ring_bytes;
  return outcome;
}

TEST(Leftovers_H5, AnEntryOfThePreviousLapIsNeverTakenForTheNext) {
  const Outcome sum = over_seeds(1, 12, previous_lap);
  EXPECT_GT(sum.constructed, 6u) << "the ring hardly ever wrapped";
}

// H6, figure 8 of Raft: X of term 1 reaches a quorum under term 3; the holder of term 2 comes back.
Outcome old_term_commit(uint64_t seed) {
  World world(quiet_world(seed));
  Script script(world);
  const uint8_t a = script.await_service();
  world.run_for(kMs);
  // Term 1: X is on its leader alone, which dies.
  const Offset p = script.tail(a);
  for (const uint8_t each : world.ids()) script.hold_all(each, p);
  script.append(a);  // X
  world.run_for(100 * kUs);
  world.kill(a);
  // Term 2: its leader writes the term start into its own ring only, and dies.
  uint8_t c = 0;
  world.run_until(
      [&] {
        for (const uint8_t each : script.others(a)) {
          const Machine& m = world.machine(each);
          const replication::Role role = m.replica->status().role;
          if ((role == replication::Role::attaching || role == replication::Role::leader) &&
              m.replica->log().tail().end > p) {
            c = each;
          }
        }
        return c != 0;
      },
      40 * kMs);
  if (c == 0) return conclude(world);
  world.run_for(20 * kUs);
  world.kill(c);
  // Term 3: X reaches the third replica, and the term start does not.
  const auto b = static_cast<uint8_t>(6 - a - c);
  const Offset behind_x = p + kEntryBytes;
  world.fabric().hold(ReplicaId{a}, ReplicaId{b}, behind_x);
  world.fabric().hold(ReplicaId{b}, ReplicaId{a}, behind_x);
  world.start(a);
  const auto leads = [&](uint8_t id) {
    const auto role = world.machine(id).replica->status().role;
    return role == replication::Role::attaching || role == replication::Role::leader;
  };
  const auto holds_x = [&](uint8_t id) { return script.tail(id) >= behind_x; };
  world.run_until([&] { return (leads(a) || leads(b)) && holds_x(a) && holds_x(b); }, 40 * kMs);
  world.run_for(200 * kUs);
  const bool constructed = holds_x(a) && holds_x(b);
  // Kill the leader. The one of term 2 comes back, and may overwrite X.
  const uint8_t l = leads(a) ? a : b;
  world.kill(l);
  for (const uint8_t each : world.ids()) script.release_all(each);
  world.start(c);
  script.await_service();
  world.start(l);
  return conclude(world, constructed);
}

TEST(Commit_H6, AnEntryOfAnOldTermIsNotCommittedByCountingAlone) {
  const Outcome sum = over_seeds(1, 30, old_term_commit);
  EXPECT_GT(sum.constructed, 10u) << "figure 8 was hardly ever built";
}

// H9: the process of a replica dies, and its region still accepts the writes of the leader. The
// process restarts, and answers a seal while more of them are on their way.
Outcome dead_owner(uint64_t seed) {
  World world(quiet_world(seed));
  Script script(world);
  const uint8_t a = script.await_leader();
  const auto others = script.others(a);
  const uint8_t b = others[0];
  script.append_acknowledged(a);
  // Kill b, and append: some entries arrive in its region, and some wait on their way.
  world.kill(b);
  for (int i = 0; i < 3; ++i) script.append(a);
  world.run_for(world.random().below(30) * kUs);
  world.fabric().hold(ReplicaId{a}, ReplicaId{b}, script.tail(a));
  world.fabric().hold(ReplicaId{a}, ReplicaId{others[1]}, script.tail(a));
  for (int i = 0; i < 3; ++i) script.append(a);
  world.run_for(40 * kUs);
  // Pause the leader, restart b, and append under the next leader.
  world.pause(a);
  world.start(b);
  const uint8_t next = script.await_successor(a, 60 * kMs);
  for (int i = 0; next != 0 && i < 3; ++i) script.append_acknowledged(next);
  // Let the old writes arrive.
  script.release_all(a);
  world.run_for(500 * kUs);
  world.resume(a);
  return conclude(world);
}

TEST(Revocation_H9, RestartedProcessRevokesTheGrantsOfItsPredecessor) {
  const Outcome sum = over_seeds(1, 30, dead_owner);
  EXPECT_GT(sum.lines_refused, 10u);
}

// H11: c holds orphans of term 1 where term 2 has committed its own entries. The commit mark
// reaches c before the repair does.
Outcome mark_before_repair(uint64_t seed) {
  World world(quiet_world(seed));
  Script script(world);
  const auto [c, a, from] = diverge(world, script, 10);
  if (a == 0) return conclude(world);
  // Connect c again, and hold its repair back for a while.
  script.reconnect(c);
  world.fabric().hold(ReplicaId{a}, ReplicaId{c}, from);
  world.run_for(world.random().between(500, 3000) * kUs);
  world.fabric().release(ReplicaId{a}, ReplicaId{c});
  const bool constructed =
      world.machine(c).replica->status().promised == world.machine(a).replica->status().promised;
  return conclude(world, constructed);
}

TEST(Commit_H11, AMarkThatOvertakesTheRepairDeliversNoOrphan) {
  const Outcome sum = over_seeds(1, 20, mark_before_repair);
  EXPECT_GT(sum.constructed, 10u);
}

// H16: the death of the leader cuts batches anywhere. The next leader adopts a whole batch or none
// of it.
Outcome half_a_batch(uint64_t seed) {
  World world(quiet_world(seed));
  Script script(world);
  const uint8_t id = script.await_service();
  // Each follower receives one to four entries of two batches of four.
  const Offset from = script.tail(id);
  for (const uint8_t other : script.others(id)) {
    world.fabric().hold(ReplicaId{id}, ReplicaId{other},
                        from + kEntryBytes * world.random().between(1, 4));
  }
  for (int i = 0; i < 2; ++i) script.append_batch(id, 4);
  world.run_for(60 * kUs);
  world.kill(id, world.random().permille(500) ? Death::process : Death::power);
  const uint8_t next = script.await_leader();
  if (next != 0) {
    script.append_batch(next, 3);
    script.append_acknowledged(next);
  }
  script.release_all(id);
  world.start(id);
  return conclude(world);
}

TEST(Batches_H16, ABatchIsAdoptedWholeOrNotAtAll) { over_seeds(1, 30, half_a_batch); }

// A batch arrives in many frames, and the followers report each. The leader is lost as soon as it
// has acknowledged the first entry as `replicated`, to the first attempt or to a retry.
Outcome batch_in_many_frames(uint64_t seed, bool retried) {
  WorldOptions options = quiet_machines(seed);
  options.disks = false;
  options.fabric.frame_bytes = options.fabric.stream_buffer_bytes = 1024;
  World world(options);
  Script script(world);
  const uint8_t id = script.await_service();
  const std::string text(500, 'x');
  const std::vector<replication::Payload> payloads(12, std::as_bytes(std::span(text)));
  for (uint64_t n = 1; n <= 1 + payloads.size(); ++n)
    world.record({.what = What::submit, .id = {7, 1, n}, .digest = digest_of(payloads[0])});
  // A leader takes a retry only after the first entry of the stream has committed.
  bool begun = false, acknowledged = false;
  EXPECT_EQ(world.submit(id, OneAppend{{7, 1, 1}, payloads[0]}, [&](const auto&) { begun = true; }),
            Code::ok);
  EXPECT_TRUE(world.run_until([&] { return begun; }, 20 * kMs));
  const auto submit = [&](Durability level) {
    std::vector<OnResolution> done(payloads.size(), [](const replication::Resolution&) {});
    done[0] = [&, level](const replication::Resolution& resolved) {
      if (resolved.code != Code::ok) return;
      acknowledged = true;
      world.record({.what = What::ack,
                    .position = resolved.position.value,
                    .term = resolved.term.value,
                    .id = {7, 1, 2},
                    .level = static_cast<uint64_t>(level)});
    };
    const replication::Submission batch{
        {7, 1, 2}, payloads, 0, level, replication::Grouping::batch};
    EXPECT_EQ(world.submit(id, batch, std::move(done)).code, Code::ok);
  };
  if (retried) {
    submit(Durability::persisted);
    // The end that the leader finds for this retry must not count for the next batch.
    const replication::Submission before{{7, 1, 1}, {payloads.data(), 1}, 0, Durability::all};
    EXPECT_EQ(world.submit(id, before, {[](const replication::Resolution&) {}}).code, Code::ok);
  }
  submit(Durability::replicated);
  EXPECT_TRUE(world.run_until([&] { return acknowledged; }, 20 * kMs));
  world.kill(id);
  script.await_service();
  world.start(id);
  return conclude(world);
}

TEST(Batches_H16, EntryIsReplicatedOnlyWithItsWholeBatch) {
  over_seeds(1, 20, [](uint64_t seed) { return batch_in_many_frames(seed, false); });
}

TEST(Batches_H16, RetryIsReplicatedOnlyWithItsWholeBatch) {
  over_seeds(1, 20, [](uint64_t seed) { return batch_in_many_frames(seed, true); });
}

}  // namespace
}  // namespace caisson::simtest
