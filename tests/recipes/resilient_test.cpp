// SPDX-License-Identifier: BSD-3-Clause
// Resilient processes, stamps and cuts.
#include "recipes/rules/recovery_line.hpp"
#include "tests/recipes/site.hpp"
#include "tests/recipes/toy_log.hpp"

namespace caisson::recipes {
namespace {

TEST(Resilient, OutputThatIsSentAgainReachesTheNextProcessOnce) {
  Site site(site_shape({"first", "second"}));
  const auto downstream = std::make_shared<Numbering>();
  auto first = must(ResilientProcess::open(site.at_leader("first"), "n",
                                           std::make_shared<Numbering>(), kPatient));
  auto second = must(ResilientProcess::open(site.at_leader("second"), "n", downstream, kPatient));
  must(first.input("go"));
  std::vector<std::string> sent;
  const auto deliver = [&](const Output& output) -> Result<void> {
    sent.push_back(output.bytes);
    must(second.input_from("first", output));
    if (sent.size() == 2) return fail(Code::io, "the confirmation is lost");
    return {};
  };
  expect_error(first.send_outputs(deliver), Code::io, "is lost");
  EXPECT_EQ(must(first.send_outputs(deliver)), 1u);
  EXPECT_EQ(must(first.send_outputs(deliver)), 0u);
  EXPECT_THAT(sent, ElementsAre("1", "2", "2"));
  must(second.sync());
  EXPECT_EQ(downstream->count, 4u);
}

TEST(Resilient, InputWhoseCauseIsLostNeverMakesAnOutput) {
  DeposedLeader causes;
  const auto stream = causes.appender(causes.old);
  const Token kept = stream->append(as_bytes("kept")).token();
  causes.depose();
  std::vector<Token> lost;
  for (uint64_t tag = 0; tag < 8; ++tag)
    ASSERT_EQ(stream->append_async(as_bytes("lost"), tag, {.durability = Durability::volatile_}),
              Code::ok);
  for (const Completion& each : engine_test::await_completions(*stream, 8))
    lost.push_back(each.token());

  Site site;
  auto process =
      must(ResilientProcess::open(site.at_leader(), "n", std::make_shared<Numbering>(), kPatient));
  Log* const log = &causes.log(causes.successor);
  for (const Token token : lost)
    expect_error(process.input("x", std::array{Dependency{log, token}}), Code::revoked, "was lost");
  must(process.input("x", std::array{Dependency{log, kept}}));
  EXPECT_EQ(must(process.send_outputs([](const Output&) { return Result<void>(); })), 2u);
}

TEST(Stamps, CausesAreOrderedAcrossLogsAndConcurrentEventsAreNot) {
  Site site(site_shape({"orders", "bills"}));
  Log& orders = site.at_leader("orders");
  Log& bills = site.at_leader("bills");
  Clock shop("shop"), office("office"), other("other");
  const Stamp concurrent = other.tick();
  shop.tick();
  const Completion order = shop.append(orders, *must(orders.appender()), "tea");
  const auto entries = must(orders.subscribe(order.position));
  Entry entry;
  ASSERT_EQ(entries->next_wait(entry, kPatienceNs), Code::ok);
  const Stamp ordered = unstamp(entry.payload).value().stamp;
  EXPECT_EQ(office.read(orders, entry), "tea");
  const Completion bill = office.append(bills, *must(bills.appender()), "3 coins");
  EXPECT_GT(office.now().lamport, ordered.lamport);
  EXPECT_TRUE(happened_before(ordered, office.now()));
  EXPECT_FALSE(happened_before(office.now(), ordered) || happened_before(ordered, ordered));
  EXPECT_FALSE(happened_before(concurrent, ordered) || happened_before(ordered, concurrent));
  EXPECT_FALSE(unstamp(as_bytes("no stamp")));
  const Cut cut = must(consistent_cut(std::array{&orders, &site.of_client("bills")}, kPatienceNs));
  EXPECT_TRUE(cut.at("orders") >= order.position && cut.at("bills") >= bill.position);
  expect_error(consistent_cut(std::array{&orders, &orders}, kPatienceNs), Code::invalid, "twice");
}

TEST(Cuts, EntryWithoutItsCauseIsRolledBackWithAllItsEffects) {
  RecoveryLine line;
  line.feed("a", Position{5}, {{"b", Position{7}}});
  line.feed("a", Position{6}, {{"b", Position{8}}});
  line.feed("b", Position{7}, {{"elsewhere", Position{99}}});
  line.feed("b", Position{8}, {{"c", Position{4}}});
  EXPECT_EQ(line.at_most({{"a", Position{6}}, {"b", Position{9}}, {"c", Position{3}}}),
            (Cut{{"a", Position{5}}, {"b", Position{7}}, {"c", Position{3}}}));
}

}  // namespace
}  // namespace caisson::recipes
