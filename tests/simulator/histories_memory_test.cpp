// SPDX-License-Identifier: BSD-3-Clause
// H7, H8, H10, H12, H13, H14: faults that the bytes of a replica, its claims, trims and promises
// must survive. Each history is built by hand.
#include <gtest/gtest.h>

#include "core/log/superblock_format.hpp"
#include "tests/simulator/script.hpp"

namespace caisson::simtest {
namespace {

// H7, as far as a fabric without processors can show it: after a revocation, all bytes that were
// reported placed are there, and no others arrive later. FenceLitmus tests the race of the store.
TEST(Revocation_H7, CountedBytesStayAfterARevocation) {
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    Random random(seed);
    transport::sim::SimOptions options;
    options.scatter_permille = 800;
    options.early_placed_permille = 700;
    options.late_permille = 200;
    SimFabric fabric(options, seed);
    pmem::ShadowRegion writer_region({65536, 4096, 4096});
    pmem::ShadowRegion target_region({65536, 4096, 4096});
    fabric.add_node(ReplicaId{1}, writer_region);
    fabric.add_node(ReplicaId{2}, target_region);
    const auto writer = fabric.open_endpoint(ReplicaId{1});
    const auto target = fabric.open_endpoint(ReplicaId{2});
    const auto grant = target->grant(ReplicaId{1}, Term{257});
    ASSERT_TRUE(grant);
    ASSERT_EQ(writer->attach(ReplicaId{2}, *grant, Offset{0}), Code::ok);
    transport::ReplicaSet targets;
    targets.add(ReplicaId{2});
    std::vector<std::byte> sent(8192);
    for (std::byte& b : sent) b = static_cast<std::byte>(1 + random.below(255));
    for (uint64_t at = 0; at < sent.size(); at += 512) {
      writer->fan_out(targets, Offset{at}, sent.data() + at, 512);
      writer->complete_through(targets, true, Offset{at + 512});
      fabric.run_until(fabric.now_ns() + random.below(800));
    }
    Offset placed;
    Offset persisted;
    const auto reap = [&] {
      std::array<transport::Completion, 64> done;
      const size_t n = writer->poll(done);
      for (size_t i = 0; i < n; ++i) {
        if (done[i].target != ReplicaId{2} || done[i].code != Code::ok) continue;
        placed = std::max(placed, done[i].placed_through);
        persisted = std::max(persisted, done[i].persisted_through);
      }
    };
    reap();
    // Revoke in the middle of the writes, and expect all bytes that were reported.
    ASSERT_EQ(target->revoke_all(), Code::ok);
    const std::vector<std::byte> found(target_region.ring_data(),
                                       target_region.ring_data() + sent.size());
    ASSERT_TRUE(
        std::equal(sent.begin(), sent.begin() + static_cast<long>(placed.value), found.begin()))
        << "R19 violated: seed " << seed << ", placed " << placed.value;
    // Let the other writes arrive, and expect the same bytes.
    fabric.run_until(fabric.now_ns() + 10 * kMs);
    reap();
    ASSERT_TRUE(std::equal(found.begin(), found.end(), target_region.ring_data()))
        << "R19 violated: seed " << seed;
    // Cut the power, and expect all bytes that were reported persisted.
    target_region.power_cut(seed);
    ASSERT_TRUE(std::equal(sent.begin(), sent.begin() + static_cast<long>(persisted.value),
                           target_region.ring_data()))
        << "R19 violated: seed " << seed << ", persisted " << persisted.value;
  }
}

// H8: the leader reuses trimmed space, then the power fails.
Outcome trim_then_power_cut(uint64_t seed) {
  WorldOptions o = quiet_world(seed);
  o.ring_bytes = 128 * 1024;
  o.entry_bytes_max = 4 * 1024;
  o.trims = false;
  // Nothing else that is made persistent brings the trim along.
  o.cursor_persist_bytes = o.ring_bytes;
  o.cursor_persist_idle_ns = 1 * kMs;
  if (seed % 2 == 0) o.fabric.cell_ns_max = 1 * kMs;  // followers hear of the trim late
  World world(o);
  Script script(world);
  ClientOptions c;
  c.pace_ns = 5 * kUs;
  c.large_permille = 0;
  c.session_permille = 0;
  add_clients(world, 2, c);
  for (int round = 0; round < 6; ++round) {
    const uint8_t id = script.await_leader();
    if (id == 0) break;
    // Until the ring is full, then on into what one trim gives up.
    const log::LogState& log = world.machine(id).replica->log();
    const auto leads = [&] { return world.leader() == id; };
    world.run_until([&] { return !leads() || log.tail().end + 36 * 1024 > log.window_end(); },
                    20 * kMs);
    world.run_for(world.random().below(300 * kUs));
    if (leads()) {
      const Offset full = log.window_end();
      world.run_until(
          [&] {
            if (leads() && log.window_end() == full) world.trim();
            return !leads() || log.tail().end > full;
          },
          5 * kMs);
    }
    world.power_cut_all();
    for (const uint8_t each : world.ids()) world.start(each);
  }
  return conclude(world);
}

TEST(Trim_H8, SpaceIsReusedOnlyAfterItsTrimIsPersistent) {
  const Outcome sum = over_seeds(1, 15, trim_then_power_cut);
  EXPECT_GT(sum.committed, 15u * 800);
}

// H10: the leader loses its quorum with appends in flight, steps down, and comes back as a
// follower. The next leader has adopted some of them.
Outcome ambiguous_append(uint64_t seed) {
  World world(quiet_world(seed));
  Script script(world);
  const uint8_t id = script.await_service();
  // Cut off what the followers send, and append.
  for (const uint8_t other : script.others(id)) {
    world.cut(other, id, true, world.random().permille(500));
  }
  std::vector<uint64_t> appends;
  for (int i = 0; i < 5; ++i) appends.push_back(script.append(id));
  script.await_successor(id, 60 * kMs);
  world.run_for(world.random().below(2 * kMs));
  world.heal();
  world.run_for(10 * kMs);
  Outcome outcome = conclude(world);
  // Expect that the outcome of each append is known once recovery has ended (R13).
  for (const uint64_t append : appends) {
    if (script.outcome(append) == Code::indefinite) {
      outcome.violations.push_back({"R13", "an outcome stays unknown after recovery has ended"});
    }
    outcome.constructed += script.acknowledged(append);
  }
  return outcome;
}

TEST(Outcome_H10, AnAmbiguousAppendIsNotReportedAsFailed) {
  const Outcome sum = over_seeds(1, 30, ambiguous_append);
  EXPECT_GT(sum.constructed, 10u) << "hardly any append of a deposed leader was adopted";
}

// H12: a replica leads again, and has given out a new claim, when the claim of its earlier term is
// submitted.
Outcome claim_of_an_earlier_term(uint64_t seed) {
  World world(quiet_world(seed));
  Script script(world);
  const uint8_t id = script.await_service();
  Machine& m = world.machine(id);
  const auto claim = [&] {
    return m.replica->claim(100, world.local_now(m)).value_or(replication::Claim{});
  };
  const replication::Claim old = claim();
  world.hand_over(script.others(id)[0]);
  if (script.await_successor(id) == 0) return conclude(world, false);
  world.run_for(2 * kMs);
  world.hand_over(id);
  if (!world.run_until([&] { return world.leader() == id; }, 20 * kMs)) {
    return conclude(world, false);
  }
  const replication::Claim fresh = claim();
  const replication::Payload payload{old.payload, 100};
  if (m.replica->submit_claim(old, {{}, {&payload, 1}}) != Code::fenced) {
    world.breach("H12", "the claim of an earlier term was taken for the open one");
  }
  m.replica->abandon_claim(fresh);
  return conclude(world, old.payload != nullptr && fresh.payload != nullptr);
}

TEST(Claims_H12, ClaimOfAnEarlierTermStaysFenced) {
  EXPECT_GT(over_seeds(1, 10, claim_of_an_earlier_term).constructed, 5U);
}

// H12: an application holds a claim in the ring of the old leader. A new leader seals that replica
// and fills the same bytes. Then the application finishes its copy.
Outcome late_local_store(uint64_t seed) {
  World world(quiet_world(seed));
  Script script(world);
  const uint8_t id = script.await_service();
  Machine& m = world.machine(id);
  replication::Claim claim;
  world.inside(m, [&] {
    auto lent = m.replica->claim(1000, world.local_now(m));
    if (lent.has_value()) claim = *lent;
  });
  const uint64_t life = m.life;
  // Cut its data links, so that the others miss its heartbeat. Its control links are fine.
  for (const uint8_t other : script.others(id)) {
    world.cut(id, other, true, false);
    world.cut(other, id, true, false);
  }
  const uint8_t next = script.await_successor(id, 60 * kMs);
  for (const uint8_t other : script.others(id)) {
    world.mend(id, other);
    world.mend(other, id);
  }
  for (int i = 0; next != 0 && i < 6; ++i) script.append_acknowledged(next);
  world.run_for(2 * kMs);
  // Finish the copy, and expect that it changes no byte of the ring.
  const std::vector<std::byte> garbage(1000, std::byte{0xee});
  bool stored = false;
  if (claim.payload != nullptr && m.up() && m.life == life) {
    const std::byte* const ring = m.region->ring_data();
    const std::vector<std::byte> before(ring, ring + m.region->geometry().ring_bytes);
    stored = world.fabric().application_store(m.id, claim.payload, garbage);
    // The bytes are compared, because a reader would only see an entry that was repaired.
    if (!std::equal(before.begin(), before.end(), ring)) {
      world.breach("I3", "an application stored into a log that had taken its claim back");
    }
  }
  world.run_for(kMs);
  if (world.random().permille(500)) {
    world.kill(id);
    world.start(id);
  }
  return conclude(world, stored && next != 0);
}

TEST(Claims_H12, LateStoreOfAnApplicationChangesNothing) {
  const Outcome sum = over_seeds(1, 20, late_local_store);
  EXPECT_GT(sum.constructed, 10u);
}

// H13: X is acknowledged on {a, b}. After a power cut, b's copy is corrupt, and a is slow to boot.
// Either an entry behind X proves that X was complete, or b has also lost its newest superblock
// slot.
Outcome corruption_taken_for_a_tear(uint64_t seed, bool slot_lost) {
  World world(quiet_world(seed));
  Script script(world);
  const uint8_t a = script.await_leader();
  const auto others = script.others(a);
  const uint8_t b = others[0];
  const uint8_t c = others[1];
  script.append_acknowledged(a);
  world.run_for(kMs);
  // Append X while c receives nothing.
  world.fabric().hold(ReplicaId{a}, ReplicaId{c}, script.tail(a));
  const Offset x = script.tail(a);
  bool built = script.append_acknowledged(a);
  if (!slot_lost) built = script.append_acknowledged(a) && built;
  world.run_for(2 * kMs);  // b's cursor is persisted, too
  built = built && world.leader() == a;
  // Cut the power, flip a bit of X on b, and start b and c alone.
  world.power_cut_all();
  if (slot_lost) world.machine(b).region->erase_newest_superblock();
  const uint64_t where = world.random().below(64 + 100) * 8 + world.random().below(8);
  world.machine(b).region->flip_ring_bit(x + where / 8, static_cast<unsigned>(where % 8));
  world.wreck(b);
  world.fabric().release(ReplicaId{a}, ReplicaId{c});
  world.start(b);
  world.start(c);
  world.run_for(20 * kMs);
  // Expect no leader: b is corrupt and has no vote (P16). A leader without X would append in its
  // place.
  const uint8_t early = world.leader();
  if (early != 0) script.append_acknowledged(early);
  world.start(a);
  return conclude(world, built);
}

TEST(Corruption_H13, CorruptReplicaDoesNotVote) {
  const Outcome sum =
      over_seeds(1, 30, [](uint64_t seed) { return corruption_taken_for_a_tear(seed, false); });
  EXPECT_GT(sum.constructed, 15u);
}

TEST(Corruption_H13, CorruptReplicaThatLostASuperblockSlotDoesNotVote) {
  const Outcome sum =
      over_seeds(1, 30, [](uint64_t seed) { return corruption_taken_for_a_tear(seed, true); });
  EXPECT_GT(sum.constructed, 15u);
}

// H14: the region of b is wiped, and b restarts under its old name.
Outcome wiped_replica(uint64_t seed) {
  World world(quiet_world(seed));
  Script script(world);
  const uint8_t a = script.await_leader();
  const auto others = script.others(a);
  Machine& b = world.machine(others[0]);
  world.fabric().hold(ReplicaId{a}, ReplicaId{others[1]}, script.tail(a));
  const bool built = script.append_acknowledged(a);
  world.kill(a, Death::power);
  world.kill(others[0], Death::power);
  b.region->wipe();
  if (seed % 2 == 0) b.mark = {};  // its mark alone would refuse the replica, too (P27)
  b.wrecked = true;
  world.fabric().release(ReplicaId{a}, ReplicaId{others[1]});
  world.start(others[0]);
  if (b.up()) world.breach("P17", "a wiped replica starts as if nothing had happened");
  if (!b.up() && b.refused != Code::amnesia) {
    world.breach("P17", "a wiped replica is refused as " + std::string(name(b.refused)));
  }
  world.run_for(10 * kMs);
  world.start(a);
  return conclude(world, built);
}

TEST(LostRegion_H14, WipedReplicaHasNoVote) {
  const Outcome sum = over_seeds(1, 10, wiped_replica);
  EXPECT_GT(sum.constructed, 5u);
}

// H14: v promises term 2, loses its newest superblock slot, and meets the leader of term 1 again.
Outcome forgotten_promise(uint64_t seed) {
  WorldOptions o = quiet_world(seed);
  o.link_notices = false;
  World world(o);
  Script script(world);
  const uint8_t a = script.await_service();
  world.run_for(kMs);
  world.isolate(a);
  const uint8_t l = script.await_successor(a, 5 * kMs);
  if (l == 0) return conclude(world);
  const auto v = static_cast<uint8_t>(6 - a - l);
  world.kill(v);
  world.machine(v).region->erase_newest_superblock();
  const bool still = world.machine(a).replica->leading().value != 0;
  world.isolate(l);
  world.mend(a, v);
  world.mend(v, a);
  world.start(v);
  if (still) script.append(a);
  world.run_for(4 * kMs);
  return conclude(world, still);
}

TEST(LostRegion_H14, PromiseSurvivesTheLossOfASuperblockSlot) {
  const Outcome sum = over_seeds(1, 40, forgotten_promise);
  EXPECT_GT(sum.constructed, 10u);
}

}  // namespace
}  // namespace caisson::simtest
