// SPDX-License-Identifier: BSD-3-Clause
// Atomic commit over several logs.
#include "recipes/rules/transaction_rules.hpp"
#include "tests/recipes/site.hpp"
#include "tests/recipes/toy_log.hpp"

namespace caisson::recipes {
namespace {

struct Bank {
  explicit Bank(Site& site)
      : decisions(must(Decisions::open(site.at_leader("decisions"), kPatient))),
        left(must(Participant::open(site.at_leader("left"), "account", ada, kPatient))),
        right(must(Participant::open(site.at_leader("right"), "account", bob, kPatient))) {}
  Verdict transfer(const std::string& amount) {
    return must(commit_atomically(
        decisions, std::array{Part{&right, amount}, Part{&left, "-" + amount}}, kLongNs));
  }
  std::pair<int64_t, int64_t> balances() {
    must(left.sync());
    must(right.sync());
    return {ada->balance, bob->balance};
  }
  std::shared_ptr<Account> ada = std::make_shared<Account>(), bob = std::make_shared<Account>();
  Decisions decisions;
  Participant left, right;
};

TEST(Transactions, OneNoAbortsAndTheFirstDecisionCounts) {
  Site site(site_shape({"decisions", "left", "right"}));
  Bank bank(site);
  EXPECT_EQ(bank.transfer("60"), Verdict::commit);
  EXPECT_EQ(bank.transfer("60"), Verdict::abort);
  expect_error(bank.decisions.begin({"left", "left"}, kLongNs), Code::invalid, "each one once");

  const TransactionId id = must(bank.decisions.begin({"left", "right"}, kLongNs));
  ASSERT_TRUE(must(bank.left.prepare(id, "-10")) && must(bank.right.prepare(id, "10")));
  EXPECT_EQ(must(bank.left.resolve(bank.decisions)), 1u) << "a participant never decides alone";
  EXPECT_EQ(must(bank.left.resolve(bank.decisions, Undecided::propose_abort)), 0u);
  EXPECT_EQ(must(bank.decisions.decide(id, {"left", "right"})), Verdict::abort);
  EXPECT_EQ(must(bank.right.resolve(bank.decisions)), 0u);
  EXPECT_EQ(bank.balances(), std::pair(40L, 160L));
  EXPECT_EQ(bank.ada->set_aside, 0);
}

TEST(Transactions, LaterProposalToAbortLeavesACommit) {
  Site site;
  Decisions decisions = must(Decisions::open(site.at_leader(), kPatient));
  const TransactionId id = must(decisions.begin({"left"}, kLongNs));
  EXPECT_EQ(must(decisions.decide(id, {"left"})), Verdict::commit);
  EXPECT_EQ(must(decisions.decide(id, {})), Verdict::commit);
  const TransactionId abandoned = must(decisions.begin({"left"}, kMsNs));
  EXPECT_TRUE(site.until([&] { return must(decisions.verdict(abandoned)) == Verdict::abort; }));
}

TEST(Transactions_S20, TransactionInDoubtOutlastsTrimsAndARestartOfAllReplicas) {
  Site site(site_shape({"decisions", "left", "right"}));
  TransactionId id;
  Position prepared;
  {
    Bank bank(site);
    id = must(bank.decisions.begin({"left", "right"}, kLongNs));
    ASSERT_TRUE(must(bank.left.prepare(id, "-10")) && must(bank.right.prepare(id, "10")));
    prepared = bank.left.applied();
    ASSERT_EQ(must(bank.decisions.decide(id, {"left", "right"})), Verdict::commit);
    for (int i = 0; i < 500; ++i) must(bank.left.submit(std::string(4000, 'x')));
  }
  for (int each = 1; each <= 3; ++each) site.close(each);
  for (int each = 1; each <= 3; ++each) site.open(each);
  ASSERT_GT(site.at_leader("left").marks().trimmed, prepared);
  const std::vector<InDoubt> open = must(list_in_doubt(site.of_client("left"), kPatienceNs));
  ASSERT_EQ(open.size(), 1u);
  EXPECT_TRUE(open[0].id == id && open[0].work == "-10");
  // The participant may have applied a time mark after its record.
  EXPECT_TRUE(site.shape().with_archives ? open[0].prepared <= prepared
                                         : open[0].prepared == prepared);
  Bank bank(site);
  for (Participant* const each : {&bank.left, &bank.right})
    EXPECT_EQ(must(each->resolve(bank.decisions, Undecided::propose_abort)), 0u);
  EXPECT_EQ(bank.balances(), std::pair(90L, 110L));
}

TEST(Transactions, CommitIsRememberedUntilEveryParticipantHasAppliedIt) {
  using Op = DecisionCommand::Op;
  ToyLog log;
  DecisionRules rules;
  Replay replay(rules, "toy", 0);
  const auto commit = [&](const std::set<std::string>& applied) {
    const Position id = log.command(7, DecisionCommand{Op::begin, {}, {"a", "b"}});
    log.command(7, DecisionCommand{Op::propose, id, {"a", "b"}});
    log.command(7, DecisionCommand{Op::applied, id, applied});
    return id;
  };
  const Position awaited = commit({"a"});
  const Position ended = commit({"a", "b"});
  for (size_t i = 0; i < DecisionRules::kEndedMax; ++i) commit({"a", "b"});
  ASSERT_TRUE(log.feed(replay));
  EXPECT_TRUE(rules.verdict(awaited) == Verdict::commit);
  EXPECT_THAT(rules.awaiting("b"), ElementsAre(awaited));
  expect_error(rules.verdict(ended), Code::aged_out, "long ago");
}

}  // namespace
}  // namespace caisson::recipes
