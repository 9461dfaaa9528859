// SPDX-License-Identifier: BSD-3-Clause
// The rules of "Building on Quicksand": escrow, reservations, ledgers, apologies, process pairs.
#include "caisson/recipes/apologies.hpp"
#include "caisson/recipes/escrow.hpp"
#include "caisson/recipes/ledger.hpp"
#include "caisson/recipes/process_pair.hpp"
#include "caisson/recipes/reservations.hpp"
#include "tests/recipes/site.hpp"

namespace caisson::recipes {
namespace {

TEST(Escrow, ChangeIsRefusedIfAnyOutcomeOfTheHoldsCrossesABound) {
  Site site;
  Escrow stock = must(Escrow::open(site.at_leader(), kPatient));
  expect_error(stock.create("tea", 30, 0, 20), Code::invalid, "within its bounds");
  must(stock.create("tea", 10, 0, 20));
  expect_error(stock.create("tea", 10, 0, 20), Code::exists, "'tea'");
  expect_error(stock.change("coffee", 1), Code::not_found, "create it first");
  const Lease order = must(stock.hold("tea", -7, kLongNs));
  const Lease delivery = must(stock.hold("tea", 8, kLongNs));
  for (const int64_t by : {int64_t{-4}, int64_t{3}, INT64_MIN, INT64_MAX})
    expect_error(stock.change("tea", by), Code::held, "might cross its bound");
  must(stock.confirm(order));
  must(stock.cancel(delivery));
  expect_error(stock.confirm(order), Code::fenced, "was ended before");
  const Lease forgotten = must(stock.hold("tea", -3, kMsNs));
  ASSERT_TRUE(site.until([&] { return must(stock.read("tea")).lowest == 3; }));
  expect_error(stock.confirm(forgotten), Code::fenced, "has expired");
  EXPECT_EQ(must(stock.read("tea")), (Counter{0, 20, 3, 3, 3}));
}

TEST(Reservations, ExpiredReservationCannotBeBoughtAndASaleNeverExpires) {
  Site site;
  Reservations seats = must(Reservations::open(site.at_leader(), kPatient));
  expect_error(seats.reserve("7A", "ada", kLongNs), Code::not_found, "offer it first");
  must(seats.offer("7A"));
  must(seats.reserve("7A", "ada", kLongNs));
  expect_error(seats.reserve("7A", "bob", kLongNs), Code::busy, "is reserved");
  must(seats.reserve("7A", "ada", kMsNs));
  ASSERT_TRUE(site.until([&] { return must(seats.read("7A")).state == Item::State::available; }));
  must(seats.reserve("7A", "bob", kLongNs));
  expect_error(seats.purchase("7A", "ada"), Code::fenced, "reserve it again");
  must(seats.purchase("7A", "bob"));
  must(seats.purchase("7A", "bob"));
  must(seats.cancel("7A", "bob"));
  must(seats.offer("7A"));
  expect_error(seats.reserve("7A", "ada", kLongNs), Code::exists, "is sold");
  EXPECT_EQ(must(seats.read("7A")).buyer, "bob");
}

TEST(Ledger, OperationsInAnyOrderAndRepeatedGiveTheSameBalances) {
  Site site(site_shape({"east", "west"}));
  Ledger east = must(Ledger::open(site.at_leader("east"), kPatient));
  Ledger west = must(Ledger::open(site.at_leader("west"), kPatient));
  const std::vector<Operation> all{{"1", "ada", 100},       {"2", "ada", -80}, {"3", "ada", -70},
                                   {"4", "bob", INT64_MAX}, {"5", "bob", 9},   {"6", "bob", -10}};
  for (const size_t i : {0u, 1u, 3u, 4u}) EXPECT_TRUE(must(east.record(all[i])));
  for (const size_t i : {5u, 2u, 0u}) EXPECT_TRUE(must(west.record(all[i])));
  EXPECT_FALSE(must(east.record(all[0])));
  expect_error(east.record({"1", "ada", 5}), Code::identity_reused, "the id '1'");
  EXPECT_TRUE(must(east.overdrawn()).empty());
  EXPECT_EQ(must(east.merge(west)), 2u);
  EXPECT_EQ(must(west.merge(east)), 3u);
  for (Ledger* const ledger : {&east, &west}) {
    EXPECT_EQ(must(ledger->operations()), all);
    EXPECT_EQ(must(ledger->balance("bob")), INT64_MAX - 1);
    EXPECT_THAT(must(ledger->overdrawn()), ElementsAre(std::pair("ada", -50)));
  }
}

TEST(Apologies, HandlerGetsExactlyTheLostPayloadsAfterARestart) {
  DeposedLeader cluster;
  std::vector<std::string> lost;
  EarlyOptions options{7,
                       cluster.directory() + "/journal",
                       PersistenceMode::emulated,
                       Durability::volatile_,
                       kPatienceNs,
                       [&](const LostAppend& each) { lost.push_back(each.payload); }};
  {
    EarlyAppender orders = must(EarlyAppender::open(cluster.log(cluster.old), options));
    const Position kept = must(orders.append("kept")).position;
    ASSERT_TRUE(cluster.until([&] { return cluster.log(cluster.old).tail() >= kept; }));
    cluster.depose();
    must(orders.append("lost"));
  }
  for (int start = 0; start < 2; ++start)
    must(EarlyAppender::open(cluster.log(cluster.successor), options));
  EXPECT_THAT(lost, ElementsAre("lost"));
  EXPECT_THAT(cluster.contents(cluster.successor), ElementsAre("kept", "elsewhere"));
  options.client = 8;
  expect_error(EarlyAppender::open(cluster.log(cluster.successor), options), Code::invalid,
               "name another file");
}

TEST(ProcessPair, BackupGetsTheCommittedStepsAndTheOldPrimaryIsFenced) {
  Site site;
  ProcessPair primary = must(ProcessPair::open(site.of_client(), kPatient));
  ProcessPair backup = must(ProcessPair::open(site.at_leader(), kPatient));
  const Token first = must(primary.take_over(kLongNs, 0)).token;
  expect_error(backup.take_over(kLongNs, kMsNs), Code::busy, "is the primary");
  primary.note("replaced");
  must(primary.checkpoint("state"));
  primary.note("a");
  primary.note("b");
  must(primary.commit());
  must(primary.step_down());
  must(primary.take_over(300 * kMsNs, 0));
  primary.note("lost");
  const Takeover taken = must(backup.take_over(kLongNs, kPatienceNs));
  EXPECT_GT(taken.token, first);
  EXPECT_EQ(taken.checkpoint, "state");
  EXPECT_THAT(taken.records, ElementsAre("a", "b"));
  expect_error(primary.commit(), Code::fenced, "not the primary");
  expect_error(primary.checkpoint("stale"), Code::fenced, "not the primary");
}

}  // namespace
}  // namespace caisson::recipes
