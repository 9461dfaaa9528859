// SPDX-License-Identifier: BSD-3-Clause
// The pure rules under every recipe: repetitions, leases and snapshots.
#include "recipes/rules/coordination_rules.hpp"
#include "recipes/rules/map_rules.hpp"
#include "tests/recipes/toy_log.hpp"

namespace caisson::recipes {
namespace {

using Kind = Record::Kind;

TEST(Encoding, ValuesComeBackAndEveryPrefixIsRefused) {
  const std::map<std::string, std::vector<std::optional<int64_t>>> table{
      {std::string("a\0b", 3), {INT64_MIN, std::nullopt, INT64_MAX, -1}}, {"", {}}};
  const std::string bytes = encode(table, Token{Term{257}, Position{UINT64_MAX}}, true);
  auto copy = table;
  Token token;
  bool flag = false;
  ASSERT_TRUE(decode(bytes, copy, token, flag));
  EXPECT_TRUE(copy == table && token.position.value == UINT64_MAX && flag);
  for (size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(decode(bytes.substr(0, size), copy, token, flag)) << size;
  uint8_t small = 0;
  EXPECT_FALSE(decode(encode(256u), small));
  EXPECT_FALSE(decode(encode(UINT64_MAX), copy)) << "a count beyond the bytes";
}

TEST(Replay, RecordHasTheBytesOfTheFormat) {
  std::string bytes;
  write_record({Kind::command, 300, 0, 1, "put"}, bytes);
  EXPECT_EQ(bytes, std::string("\xca\x15\x01\x02\xac\x02\x00\x01put", 11));
}

TEST(Replay, RepeatedCommandIsAppliedOnceAndKeepsItsAnswer) {
  ToyLog log;
  const Position first = log.append(7, {Kind::command, 1, 0, 0, "a"});
  log.append(8, {Kind::command, 1, 0, 0, "b"});
  log.append(7, {Kind::command, 1, 2, 0, "a"});
  Tally tally;
  Replay replay(tally, "toy", 7);
  ASSERT_TRUE(log.feed(replay));
  EXPECT_EQ(tally.count, 2u);
  EXPECT_EQ(replay.own().answer, "1");
  EXPECT_EQ(replay.own().token.position, first);
}

TEST(Replay, RepetitionOfAForgottenCallerIsRefused) {
  ToyLog log;
  log.append(7, {Kind::command, 1, 0, 0, "a"});
  for (uint64_t other = 100; other < 4300; ++other) log.command(other, "b");
  log.append(7, {Kind::command, 1, 2, 0, "a"});
  // The first attempt of this one lies after everything that is forgotten.
  log.append(9, {Kind::command, 1, log.end().value, 0, "c"});
  Tally tally;
  Replay replay(tally, "toy", 7);
  ASSERT_TRUE(log.feed(replay));
  EXPECT_EQ(tally.count, 4202u);
  EXPECT_LT(replay.save().size(), Callers::kBytesMax);
}

TEST(Map, TransactionThatReadsTooMuchIsRefused) {
  Transaction greedy;
  greedy.put("a", std::string(1 << 20, 'x'));
  for (int i = 0; i < 17; ++i) greedy.get("a");
  ToyLog log;
  log.append(7, {Kind::command, 1, 0, 0, greedy.command()});
  MapRules map;
  Replay replay(map, "toy", 7);
  ASSERT_TRUE(log.feed(replay));
  EXPECT_EQ(replay.own().code, Code::too_large);
  EXPECT_FALSE(map.get("a"));
}

struct OneLease {
  OneLease() {
    session =
        log.command(7, CoordinationCommand{.op = CoordinationCommand::Op::open, .ttl_ns = 1000});
    look(0);
  }
  void look(uint64_t now_ns) {
    EXPECT_TRUE(log.feed(replay));
    timer.update(replay.leases(), replay.term(), now_ns);
  }
  std::optional<Record> due(uint64_t now_ns) { return timer.take_due(replay.leases(), now_ns); }
  bool survives(const Record& proposal, uint64_t now_ns) {
    log.append(8, proposal);
    look(now_ns);
    return rules.ttl_ns(session).has_value();
  }
  ToyLog log;
  CoordinationRules rules;
  Replay replay{rules, "toy", 8};
  LeaseTimer timer{0};
  Session session;
};

TEST(Leases, RenewalThatOvertakesTheExpiryKeepsTheLease) {
  OneLease lease;
  EXPECT_FALSE(lease.due(1000));
  const Record late = lease.due(1001).value();
  lease.log.command(7, CoordinationCommand{CoordinationCommand::Op::renew, lease.session});
  EXPECT_TRUE(lease.survives(late, 1500));
  EXPECT_FALSE(lease.due(2500));
  EXPECT_FALSE(lease.survives(lease.due(2501).value(), 2501));
}

TEST(Leases, NewLeaderRestartsTheLeaseInFull) {
  OneLease lease;
  const Record late = lease.due(1001).value();
  lease.log.term = Term{514};
  EXPECT_TRUE(lease.survives(late, 1900));
  EXPECT_FALSE(lease.due(2900));
  EXPECT_FALSE(lease.survives(lease.due(2901).value(), 2901));
}

TEST(Leases, LoadedSnapshotRestartsOnlyTheLeasesThatWereRenewed) {
  for (const bool renewed : {false, true}) {
    OneLease lease;
    Leases loaded = lease.replay.leases();
    if (renewed) loaded.running.at(lease.session).renewed = Position{99};
    loaded.all_changed = true;
    lease.timer.update(loaded, lease.replay.term(), 900);
    EXPECT_EQ(lease.timer.next_due_ns(), renewed ? 1901u : 1001u);
  }
}

TEST(Leases, HolderGetsAFullTimeAfterTheLogHasRefusedRenewals) {
  OneLease lease;
  lease.timer.suspend(lease.replay.leases(), 1001);
  EXPECT_FALSE(lease.due(2002)) << "the log may have taken renewals for a moment only";
  EXPECT_FALSE(lease.due(3002));
  EXPECT_TRUE(lease.due(3003));
}

TEST(Leases, DoubtSparesALeaseOnlyOnce) {
  OneLease lease;
  EXPECT_FALSE(lease.timer.take_due(lease.replay.leases(), 1001, /*doubt=*/true));
  EXPECT_TRUE(lease.timer.take_due(lease.replay.leases(), 2002, /*doubt=*/true));
}

TEST(Replay, SnapshotAmongOtherEntriesGivesTheStateOfAFullReplay) {
  ToyLog log;
  Tally whole;
  Replay author(whole, "toy", 7);
  log.command(8, "before");
  const Position abandoned = log.append(9, {Kind::snapshot, 1});
  log.append(9, {Kind::snapshot_part, 1, 0, 1000, "half"});
  const Position begun = log.append(7, {Kind::snapshot, 2});
  log.append(8, {Kind::snapshot, 2});  // has lost the round
  ASSERT_TRUE(log.feed(author));
  const std::string saved = author.take_won_snapshot().value();
  for (size_t at = 0; at < saved.size(); at += 5) {
    log.command(8, "between");
    for (int sent = 0; sent < 2; ++sent)
      log.append(7,
                 {Kind::snapshot_part, 2, at, saved.size(), std::string_view(saved).substr(at, 5)});
  }
  ASSERT_TRUE(log.feed(author));
  EXPECT_EQ(author.latest().position, begun);
  for (const Position oldest : {abandoned, begun, begun + 1}) {
    Tally late;
    Replay reader(late, "toy", 10);
    reader.seek();
    ASSERT_TRUE(log.feed(reader, Position{oldest.value - 1}));
    EXPECT_EQ(reader.seeking(), oldest > begun);
    EXPECT_EQ(reader.save() == author.save(), oldest <= begun);
  }
}

}  // namespace
}  // namespace caisson::recipes
