// SPDX-License-Identifier: BSD-3-Clause
// Watches of a map from a version, and the waits of recipes while no leader answers.
#include "base/clock.hpp"
#include "caisson/recipes/coordination.hpp"
#include "caisson/recipes/map.hpp"
#include "tests/client/set_back.hpp"
#include "tests/recipes/site.hpp"

namespace caisson::recipes {
namespace {

Position put_at(Map& map, std::string_view key, std::string_view value) {
  return must(map.transact(Transaction().put(key, value))).version;
}

TEST(WatchFrom, PastChangesComeInOrderAndThenTheLaterOnes) {
  Site site;
  Map writer = must(Map::open(site.at_leader(), kPatient));
  Map watcher = must(Map::open(site.of_client(), {.timeout_ns = kPatienceNs, .read_only = true}));
  const Position first = put_at(writer, "app/count", "40");
  // The outcomes of these depend on the state before the version.
  const Position second =
      must(writer.transact(
               Transaction().increment("app/count", 2).put("other", "").put("app/a", "")))
          .version;
  must(writer.transact(Transaction().if_version("app/count", first).put("app/refused", "")));
  site.move_the_lead();
  const Position third =
      must(writer.transact(Transaction().erase("app/absent").erase("app/a"))).version;

  Watch past = must(watcher.watch_from("app/", second));
  const Position awaited = watcher.applied() + 10;
  Watch future = must(watcher.watch_from("app/", awaited));
  EXPECT_TRUE(past.initial.empty());
  std::vector<Change> wanted{
      {"app/count", "42", second}, {"app/a", "", second}, {"app/a", std::nullopt, third}};
  for (int i = 0; i < 20; ++i) wanted.push_back({"app/b", "x", put_at(writer, "app/b", "x")});
  for (const Change& change : wanted) {
    ASSERT_EQ(must(watcher.next_change(past, kPatienceNs)), change);
    if (change.version < awaited) continue;
    ASSERT_EQ(must(watcher.next_change(future, kPatienceNs)), change);
  }
  expect_error(watcher.next_change(past, kMsNs), Code::timed_out, "no key under 'app/'");
  expect_error(watcher.next_change(future, 0), Code::timed_out, "no key under 'app/'");
  Watch all = must(writer.watch_from("", Position{0}));
  EXPECT_EQ(must(writer.next_change(all, kPatienceNs)), (Change{"app/count", "40", first}));
}

TEST(WatchFrom, MoreChangesThanAQueueHoldsArriveOnceEach) {
  engine_test::Shape shape = site_shape();
  shape.ring_bytes = 32 << 20;
  Site site(shape);
  Map map = must(Map::open(site.at_leader(), kPatient));
  Watch early = must(map.watch_from("", map.applied() + 1));
  Transaction thousand;  // the queue overflows within the 66th
  for (int i = 0; i < 1000; ++i) thousand.increment("n", 1);
  for (int i = 0; i < 70; ++i) must(map.transact(thousand));
  Watch late = must(map.watch_from("", Position{1}));
  for (Watch* const watch : {&early, &late}) {
    for (int i = 1; i <= 70'000; ++i)
      ASSERT_EQ(must(map.next_change(*watch, kPatienceNs)).value, std::to_string(i));
    expect_error(map.next_change(*watch, kMsNs), Code::timed_out, "has changed");
  }
}

TEST(WatchFrom, TrimmedVersionIsRefusedAndTheOldestOneIsNamed) {
  Site site;
  Map writer = must(Map::open(site.at_leader(), kPatient));
  Map watcher = must(Map::open(site.at_follower(), kPatient));
  const Position first = put_at(writer, "n", "0");
  for (int i = 0; i < 300; ++i) must(writer.increment("n"));
  Watch overtaken = must(watcher.watch_from("", first));
  Watch future = must(watcher.watch_from("", writer.applied() + 20));
  must(writer.snapshot());
  ASSERT_TRUE(site.until([&] { return watcher.log().marks().trimmed > first; }));
  const Position oldest = writer.log().marks().trimmed + 1;
  for (int i = 0; i < 30; ++i) must(writer.increment("n"));

  const std::string named = "can be watched is " + std::to_string(oldest.value) + ":";
  expect_error(watcher.watch_from("", Position{oldest.value - 1}), Code::trimmed, named);
  Watch possible = must(watcher.watch_from("", oldest));
  EXPECT_EQ(must(watcher.next_change(possible, kPatienceNs)).value, "301");
  EXPECT_TRUE(watcher.next_change(future, kPatienceNs)) << "it has missed nothing";
  int count = 0;
  auto change = watcher.next_change(overtaken, kPatienceNs);
  for (; change; change = watcher.next_change(overtaken, kPatienceNs))
    ASSERT_EQ(change->value, std::to_string(count++));
  EXPECT_GT(count, 0);
  expect_error(change, Code::trimmed, named);
  expect_error(watcher.next_change(overtaken, kPatienceNs), Code::trimmed, named);
}

TEST(WatchFrom, WatchInThePastFailsIfTheLogWasSetBack) {
  Site site;
  Map map = must(Map::open(site.of_client(), kPatient));
  must(map.put("kept", ""));
  Watch watch;
  ASSERT_NO_FATAL_FAILURE(engine_test::set_back(site, [&] {
    for (int i = 0; i < 200; ++i) must(map.put("lost", ""));
    watch = must(map.watch_from("", Position{1}));
  }));
  Map fresh = must(Map::open(site.log(3), kPatient));
  for (int i = 0; i < 300; ++i) must(fresh.put("new", ""));
  auto change = map.next_change(watch, kPatienceNs);
  for (; change; change = map.next_change(watch, kPatienceNs)) ASSERT_NE(change->key, "new");
  expect_error(change, Code::set_back, "open a new handle");
}

TEST(Silence, WatchTellsADeadClusterFromAQuietOneAndGoesOn) {
  Site site;
  ClientOptions options = options_of_client(site);
  options.no_quorum_after_ns = 300 * kMsNs;
  const auto client = must(Client::connect(options));
  Map told = must(Map::open(*must(client->open_log("main")), kPatient));
  Map usual = must(Map::open(site.of_client(), kPatient));
  Watch of_told = must(told.watch("")), of_usual = must(usual.watch(""));
  for (const int stopped : {2, 3}) {
    SCOPED_TRACE(std::to_string(stopped) + " replicas are stopped");
    expect_error(told.next_change(of_told, 400 * kMsNs), Code::timed_out, "has changed");
    // With two, the leader stays, and has to notice that it is alone.
    const int leader = site.leader();
    for (int i = 0; i < stopped; ++i) site.close((leader + i) % 3 + 1);
    expect_error(told.next_change(of_told, kPatienceNs), Code::no_quorum, "leader");
    expect_error(told.poll(kPatienceNs), Code::no_quorum, "leader");
    expect_error(told.poll(), Code::no_quorum, "leader");
    EXPECT_TRUE(site.until([&] {
      const Error error = usual.next_change(of_usual, 50 * kMsNs).error();
      EXPECT_EQ(error.code, Code::timed_out) << error.message;
      return error.message.find("leader") != std::string::npos;
    }));
    must(usual.poll());

    for (int i = 0; i < stopped; ++i) site.open((leader + i) % 3 + 1);
    const Change wanted{"key", "back", put_at(usual, "key", "back")};
    EXPECT_EQ(must(usual.next_change(of_usual, kPatienceNs)), wanted);
    auto change = told.next_change(of_told, kPatienceNs);
    for (int i = 0; i < 100 && !change; ++i) change = told.next_change(of_told, kPatienceNs);
    EXPECT_EQ(must(std::move(change)), wanted);
    must(told.poll());
  }
}

// Interrupts the call after 100 ms, and returns its code.
template <class Call>
Code code_of_interrupted(Call call) {
  const uint64_t due_ns = monotonic_ns() + 100 * kMsNs;
  const InterruptScope scope([&] { return monotonic_ns() >= due_ns; });
  const auto result = call();
  EXPECT_GE(monotonic_ns(), due_ns) << "the call has not waited";
  EXPECT_LT(monotonic_ns(), due_ns + 500 * kMsNs);  // 50 ms, and a loaded machine
  return result ? Code::ok : result.error().code;
}

TEST(Silence, InterruptEndsTheWaitsOfRecipesAndTheirHandlesGoOn) {
  Site site(site_shape({"main", "locks"}));
  Map map = must(Map::open(site.of_client(), kPatient));
  Coordinator locks = must(Coordinator::open(site.of_client("locks"), kPatient));
  const Session holder = must(locks.open_session(kLongNs));
  const Session waiter = must(locks.open_session(kLongNs));
  const Token held = must(locks.lock(holder, "door", 0));
  must(map.put("key", "first"));
  Watch watch = must(map.watch(""));
  const auto lock = [&] { return locks.lock(waiter, "door", kNoDeadline); };
  const auto next_change = [&] { return map.next_change(watch, kNoDeadline); };
  EXPECT_THAT(code_of_interrupted(lock), testing::AnyOf(Code::busy, Code::timed_out));
  EXPECT_EQ(code_of_interrupted(next_change), Code::timed_out);

  for (int id = 1; id <= 3; ++id) site.close(id);
  EXPECT_EQ(code_of_interrupted(next_change), Code::timed_out);
  EXPECT_EQ(code_of_interrupted([&] { return map.put("key", "taken"); }), Code::timed_out);
  EXPECT_THAT(code_of_interrupted(lock), testing::AnyOf(Code::again, Code::timed_out));
  for (int id = 1; id <= 3; ++id) site.open(id);

  must(map.put("key", "last"));
  for (const char* const value : {"taken", "last"})
    EXPECT_EQ(must(map.next_change(watch, kPatienceNs)).value, value);
  must(locks.unlock(holder, "door"));
  EXPECT_GT(must(locks.lock(waiter, "door", 0)), held);
}

}  // namespace
}  // namespace caisson::recipes
