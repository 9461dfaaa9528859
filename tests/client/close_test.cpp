// SPDX-License-Identifier: BSD-3-Clause
// A close waits for asynchronous appends, and reports those that it has dropped.
#include <future>

#include "tests/client/served_cluster.hpp"

namespace caisson::engine_test {
namespace {

// A stream of a client, of the leader's engine, or of a follower's engine that forwards.
class Closing : public testing::TestWithParam<std::string> {
 protected:
  Closing() {
    if (GetParam() == "Client") client_ = must(Client::connect(cluster.client_options()));
    Log& log = client_ ? *must(client_->open_log("main")) : cluster.log(host_);
    appender = must(log.appender({.forward = forwards()}));
  }
  bool forwards() const { return GetParam() != "Engine"; }
  Code close_within(uint64_t timeout_ns) {
    return client_ ? client_->close_within(timeout_ns)
                   : cluster.engine(host_).close_within(timeout_ns);
  }
  void close() { client_ ? client_->close() : cluster.engine(host_).close(); }
  // Over shared memory, the copies of a closed voter count until the leader has noticed its end.
  void lose_a_voter() {
    cluster.close(absent);
    if (cluster.options(leader).fabric != FabricKind::shm) return;
    const auto is_lost = [&](const monitoring::MemberStatus& member) {
      return member.replica == replica(absent) && member.suspected == true &&
             member.state == "detached";
    };
    ASSERT_TRUE(cluster.until([&] {
      return std::ranges::any_of(must(cluster.log(leader).status()).members.members, is_lost);
    }));
  }
  // The append stays outstanding until the absent voter is opened again.
  void append_in_vain() {
    lose_a_voter();
    ASSERT_EQ(appender->append_async(bytes_of("x"), 1, {.durability = Durability::all}), Code::ok);
  }

  ServedCluster cluster;
  const int leader = cluster.leader();
  const int absent = leader % 3 + 1;

 private:
  const int host_ = forwards() ? absent % 3 + 1 : leader;
  std::unique_ptr<Client> client_;

 protected:
  std::unique_ptr<Appender> appender;
};

TEST_P(Closing, OutstandingAppendsAreAcknowledgedFirst) {
  for (uint64_t tag = 0; tag < 500; ++tag)
    ASSERT_EQ(appender->append_async(bytes_of("x"), tag), Code::ok);
  close();
  EXPECT_EQ(appender->flush(), Code::ok);
  for (const Completion& done : await_completions(*appender, 500)) ASSERT_EQ(done.code, Code::ok);
  EXPECT_EQ(close_within(0), Code::ok);
}

TEST_P(Closing, WaitLastsUntilAVoterIsBack) {
  append_in_vain();
  auto closed = std::async(std::launch::async, [&] { return close_within(kPatienceNs); });
  cluster.open(absent);
  EXPECT_EQ(closed.get(), Code::ok);
}

TEST_P(Closing, DroppedAppendsAreReportedByTheCloseAndByBarriers) {
  append_in_vain();
  EXPECT_EQ(close_within(1'000'000), Code::timed_out);
  EXPECT_EQ(appender->flush(), Code::closed);
  EXPECT_EQ(appender->make_durable(), Code::closed);
  Code code = await_completions(*appender, 1)[0].code;
  if (code == Code::indefinite) code = await_completions(*appender, 1)[0].code;
  EXPECT_EQ(code, Code::closed);
  EXPECT_EQ(appender->flush(), Code::closed);
  appender.reset();
  EXPECT_EQ(close_within(kNoDeadline), Code::timed_out);
}

TEST_P(Closing, AppendsOfAnAppenderThatHasEndedAreReported) {
  append_in_vain();
  appender.reset();
  EXPECT_EQ(close_within(0), Code::timed_out);
}

TEST_P(Closing, AppendThatFailsAfterItsAppenderHasEndedIsReported) {
  // The claim keeps the leader from judging the append.
  const auto other = must(cluster.log(leader).appender());
  std::optional claim = must(other->claim(8));
  ASSERT_EQ(appender->append_async(bytes_of("x"), 1, {.view = View{99}}), Code::ok);
  auto ended = std::async(std::launch::async, [&] { appender.reset(); });
  ended.wait_for(std::chrono::milliseconds(100));
  claim.reset();
  ended.get();
  EXPECT_EQ(close_within(kPatienceNs), Code::wrong_view);
}

TEST_P(Closing, FailureWhoseCompletionCameBeforeIsNotReportedAgain) {
  ASSERT_EQ(appender->append_async(bytes_of("x"), 1, {.view = View{99}}), Code::ok);
  EXPECT_EQ(await_completions(*appender, 1)[0].code, Code::wrong_view);
  EXPECT_EQ(close_within(kNoDeadline), Code::ok);
}

TEST_P(Closing, CallThatWaitsForItsAppendDoesNotDelayTheClose) {
  lose_a_voter();
  const Position before = cluster.log(leader).tail();
  auto done = std::async(std::launch::async, [&] {
    return appender->append(bytes_of("x"), {.durability = Durability::all}).code;
  });
  EXPECT_EQ(cluster.log(leader).wait_for(before + 1, kPatienceNs), Code::ok);
  EXPECT_EQ(close_within(kNoDeadline), Code::ok);
  EXPECT_EQ(done.get(), Code::closed);
}

INSTANTIATE_TEST_SUITE_P(Streams, Closing, testing::Values("Client", "Engine", "Forward"),
                         [](const auto& with) { return with.param; });

TEST(ClosingInline, CloseRunsTheEngineForItsOwnAndForwardedAppends) {
  ServedCluster cluster(Shape{.replicas = 1, .runs_inline = true});
  const auto own = must(cluster.log(1).appender());
  const auto forwarded = must(cluster.log(1).appender({.forward = true}));
  for (uint64_t tag = 0; tag < 10; ++tag) {
    ASSERT_EQ(forwarded->append_async(bytes_of("x"), tag), Code::ok);
    ASSERT_EQ(own->append_async(bytes_of("x"), tag), Code::ok);
  }
  EXPECT_EQ(cluster.engine(1).close_within(kPatienceNs), Code::ok);
  EXPECT_EQ(own->acknowledged().sequence, 10U);
  EXPECT_EQ(forwarded->acknowledged().sequence, 10U);
}

}  // namespace
}  // namespace caisson::engine_test
