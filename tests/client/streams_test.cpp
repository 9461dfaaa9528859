// SPDX-License-Identifier: BSD-3-Clause
// The calls with which an application learns what has become of its appends, and of one replica.
#include "caisson/named_requests.hpp"
#include "tests/client/served_cluster.hpp"

namespace caisson::engine_test {
namespace {

TEST(Outcomes_R48, CheckedFlushFailsWithTheFirstRefusal) {
  ServedCluster cluster({.replicas = 1, .with_archives = false});  // no time mark moves the tail
  for (Log* const log : {&cluster.log(1), &cluster.connect()}) {
    const auto appender = must(log->appender());
    ASSERT_EQ(appender->append_async(bytes_of("x"), 1), Code::ok);
    const Position last = must(appender->flush_and_check());
    EXPECT_EQ(last, log->tail());
    EXPECT_EQ(must(appender->flush_and_check()), Position{});
    ASSERT_EQ(appender->append_async(bytes_of("y"), 2, {.view = View{99}}), Code::ok);
    EXPECT_EQ(appender->flush(), Code::ok);
    expect_error(appender->flush_and_check(), Code::wrong_view, "tag 2");
  }
}

TEST(Outcomes_R48, StreamThatStopsAtARefusalTakesNoLaterAppend) {
  ServedCluster cluster({.replicas = 1});
  expect_error(cluster.log(1).appender({.stop_at_refusal = true}), Code::unsupported, "forward");
  const auto appender = must(cluster.connect().appender({.stop_at_refusal = true}));
  ASSERT_EQ(appender->append(bytes_of("first")).code, Code::ok);
  ASSERT_EQ(appender->append(bytes_of("refused"), {.view = View{99}}).code, Code::wrong_view);
  EXPECT_EQ(appender->append(bytes_of("after the gap")).code, Code::wrong_view);
  EXPECT_THAT(cluster.payloads(), ElementsAre("first"));
}

TEST(Outcomes_R48, ResumedStreamAppendsNothingUnlessItsLastEntriesAreTheSame) {
  ServedCluster cluster({.replicas = 1});
  Log& log = cluster.connect();
  const auto run = [&](const std::vector<std::string>& payloads, uint32_t compare_last) {
    const auto appender = must(log.appender(
        {.client = kClient, .resume = compare_last != 0, .compare_last = compare_last}));
    for (const std::string& each : payloads) (void)appender->append_async(bytes_of(each), 0);
    return appender->flush_and_check(kPatienceNs);
  };
  expect_error(log.appender({.compare_last = 1}), Code::invalid, "resume");
  ASSERT_TRUE(run({"a", "b", "c"}, 0));
  expect_error(run({"other", "c", "d"}, 2), Code::identity_reused, "other bytes");
  EXPECT_THAT(cluster.payloads(), ElementsAre("a", "b", "c"));
  EXPECT_TRUE(run({"a", "b", "c", "d"}, 1024));
  EXPECT_THAT(cluster.payloads(), ElementsAre("a", "b", "c", "d"));
}

TEST(Outcomes_R49, RepeatOfANameIsToldFromItsFirstRequest) {
  ServedCluster cluster({.replicas = 1});
  for (Log* const log : {&cluster.log(1), &cluster.connect()}) {
    const std::string name = log == &cluster.log(1) ? "here" : "afar";
    const auto is_repeat = [&](Appender& appender) {
      const Completion done = appender.append(bytes_of("x"), {.name = name});
      return must(was_repeat(*log, appender.last_identity(), done));
    };
    const auto appender = must(log->appender());
    EXPECT_FALSE(is_repeat(*appender));
    EXPECT_TRUE(is_repeat(*appender));
    EXPECT_TRUE(is_repeat(*must(log->appender())));
    expect_error(was_repeat(*log, {}, {0, Code::timed_out, {}, {}}), Code::invalid, "succeeded");
  }
}

TEST(OneReplica_R48, CallsGoToItAloneAndFailAtOnceWhileItIsDown) {
  ServedCluster cluster;
  const auto client = must(Client::connect(cluster.client_options()));
  const int follower = cluster.leader() % 3 + 1;
  expect_error(client->open_log_at("main", replica(9)), Code::not_found, "no replica 9");
  Log& log = *must(client->open_log_at("main", replica(follower)));
  Log& at_leader = *must(client->open_log("main"));
  const Position position = must(at_leader.appender())->append(bytes_of("x")).position;
  std::vector<std::byte> payload;
  EXPECT_EQ(log.read(position, {position, kPatienceNs}, payload), Code::ok);
  EXPECT_EQ(log.trim(position), Code::not_leader);
  EXPECT_TRUE(must(log.orphans()).records.empty());
  EXPECT_EQ(log.discard_orphans(1), Code::not_found);
  expect_error(log.appender(), Code::unsupported, "open_log");
  expect_error(at_leader.orphans(), Code::unsupported, "open_log_at");
  cluster.close(follower);
  expect_error(log.ask_overview(), Code::no_quorum, "no node runs there");
  cluster.open(follower);
  EXPECT_TRUE(log.ask_overview());
}

}  // namespace
}  // namespace caisson::engine_test
