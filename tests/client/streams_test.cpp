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
    EXPECT_EQ(appender->flush(), Code::wrong_view);
    expect_error(appender->flush_and_check(), Code::wrong_view, "tag 2");
    expect_error(appender->flush_and_check(), Code::wrong_view, "members have changed");
  }
}

TEST(Outcomes_R4, RefusalThatNoCallHasReturnedEndsTheStream) {
  ServedCluster cluster({.replicas = 1});
  for (Log* const log : {&cluster.log(1), &cluster.connect()}) {
    const auto appender = must(log->appender());
    ASSERT_EQ(appender->append(bytes_of("seen"), {.view = View{99}}).code, Code::wrong_view);
    ASSERT_EQ(appender->append(bytes_of("first")).code, Code::ok);
    EXPECT_EQ(appender->flush(), Code::ok);
    ASSERT_EQ(appender->append_async(bytes_of("unseen"), 1, {.view = View{99}}), Code::ok);
    await_completions(*appender, 1);  // as a program does that only makes room
    for (int i = 0; i < 2; ++i)
      EXPECT_EQ(appender->append(bytes_of("after the gap")).code, Code::broken_stream);
    EXPECT_EQ(appender->flush(), Code::wrong_view);
    EXPECT_EQ(appender->make_durable(), Code::wrong_view);
  }
  EXPECT_THAT(cluster.payloads(), ElementsAre("first", "first"));
}

TEST(Outcomes_R4, FlushIsNotOkWhileAnAppendWhoseTimeHasPassedIsUndecided) {
  ServedCluster cluster({.replicas = 1});
  const auto other = must(cluster.log(1).appender());
  for (Log* const log : {&cluster.log(1), &cluster.connect()}) {
    const auto appender = must(log->appender());
    std::optional claim = must(other->claim(8));  // other appends wait for it
    ASSERT_EQ(appender->append_async(bytes_of("late"), 1, {.timeout_ns = 1}), Code::ok);
    ASSERT_EQ(await_completions(*appender, 1)[0].code, Code::timed_out);
    const Code undecided = appender->flush();
    // The claim expires by itself on a machine that stalls for a second.
    EXPECT_TRUE(undecided == Code::timed_out || cluster.payloads().back() == "late");
    claim.reset();
    EXPECT_TRUE(cluster.until([&] { return appender->flush() == Code::ok; }));
    ASSERT_EQ(appender->append(bytes_of("next")).code, Code::ok);
  }
  EXPECT_THAT(cluster.payloads(), ElementsAre("late", "next", "late", "next"));
}

TEST(Outcomes_R13, AnyThreadLearnsWhetherOneEntryIsCommittedAlsoAfterATrim) {
  ServedCluster cluster({.replicas = 1, .with_archives = false});
  const Token entry = must(cluster.log(1).appender())->append(bytes_of("x")).token();
  const auto expect_fates = [&](Code of_entry, Code of_earlier_term) {
    for (Log* const log : {&cluster.log(1), &cluster.connect()}) {
      const uint64_t term = entry.term.value;
      EXPECT_EQ(log->wait_for(entry, kPatienceNs), of_entry);
      EXPECT_EQ(log->wait_for(Completion{.code = Code::timed_out}.token(), 0), Code::invalid);
      EXPECT_EQ(log->wait_for(Token{Term{term - 1}, entry.position}, kPatienceNs), of_earlier_term);
      EXPECT_EQ(log->wait_for(Token{Term{term - 1}, Position{999}}, kPatienceNs),
                Code::not_appended);
      EXPECT_EQ(log->wait_for(Token{log->leadership().term, Position{999}}, 1000), Code::timed_out);
    }
  };
  const auto trim_more = [&] {
    const Position last = must(cluster.log(cluster.leader()).appender())->append({}).position;
    ASSERT_TRUE(cluster.until([&] { return cluster.log(1).trim(last) == Code::ok; }));
  };
  expect_fates(Code::ok, Code::not_appended);
  trim_more();
  expect_fates(Code::ok, Code::trimmed);
  cluster.close(1);
  cluster.open(1);
  trim_more();
  expect_fates(Code::trimmed, Code::trimmed);
}

TEST(Outcomes_R30, WriterWhoseStreamWasTakenOverIsNotToldToTakeItBack) {
  ServedCluster cluster;
  const auto old = must(cluster.connect().appender({.client = kClient}));
  ASSERT_EQ(old->append(bytes_of("old")).code, Code::ok);
  const auto rightful = must(cluster.connect().appender({.client = kClient, .resume = true}));
  cluster.close(cluster.leader());
  const Code code = old->append(bytes_of("late")).code;
  EXPECT_THAT(code, testing::AnyOf(Code::fenced, Code::stale_stream));
  EXPECT_THAT(old->explain(code), testing::Not(HasSubstr("resume")));
  EXPECT_EQ(rightful->append(bytes_of("new")).code, Code::ok);
  EXPECT_THAT(cluster.payloads(), ElementsAre("old", "new"));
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
