// SPDX-License-Identifier: BSD-3-Clause
// Events, in the engine's process and at a client (R51).
#include "core/engine/reports/condition_journal.hpp"
#include "tests/client/served_cluster.hpp"

namespace caisson::engine_test {
namespace {

using Kind = LogEvent::Kind;

// Skips other events.
LogEvent await_event(Events& events, Kind kind, int of = 0) {
  for (LogEvent event; events.next_wait(event, kPatienceNs) == Code::ok;) {
    if (event.kind == kind && event.replica == replica(of)) return event;
  }
  throw std::runtime_error("no event " + std::string(name(kind)) + " of replica " +
                           std::to_string(of));
}

TEST(Events_R51, FollowerAndClientHearOfLeadersViewsAndSuspicions) {
  ServedCluster cluster;
  const int old = cluster.leader();
  const int follower = old % 3 + 1;
  Log& log = cluster.connect();
  const std::array all{must(cluster.log(follower).events()), must(log.events())};
  for (const auto& events : all)
    EXPECT_EQ(await_event(*events, Kind::leader, old).term, log.leadership().term);
  cluster.close(old);
  const int next = cluster.leader();
  for (const auto& events : all) {
    await_event(*events, Kind::suspected, old);
    await_event(*events, Kind::leader, next);
  }
  EXPECT_TRUE(cluster.engine(follower).suspected().has(replica(old)));
  cluster.open(old);
  for (const auto& events : all) await_event(*events, Kind::recovered, old);
  EXPECT_FALSE(cluster.engine(follower).suspected().has(replica(old)));
  ASSERT_EQ(log.change_members({.remove = just(replica(old)), .fewer_voters = true}, kPatienceNs),
            Code::ok);
  for (const auto& events : all) {
    while (await_event(*events, Kind::view).view != log.members().view) {
    }
  }
}

TEST(Events_R51, ClientHearsOfAStandbyAtItsBound) {
  ServedCluster cluster({.replicas = 2, .adjust = [](EngineOptions& options) {
                           options.peers[1].spare = true;
                           options.logs[0].standby_lag.entries = 20;
                           options.logs[0].standby_policy = StandbyPolicy::error;
                         }});
  Log& log = cluster.connect();
  const auto appender = must(log.appender());
  ASSERT_TRUE(cluster.until(
      [&] { return log.change_members({.learn = just(replica(2))}, kPatienceNs) == Code::ok; }));
  ASSERT_EQ(log.change_members({.standby = just(replica(2))}, kPatienceNs), Code::ok);
  // A new standby counts as at its bound until it has caught up. That event is not the one meant.
  ASSERT_TRUE(cluster.until([&] {
    const auto standbys = log.standbys();
    return !standbys.empty() && !standbys[0].at_bound;
  }));
  const auto events = must(log.events());
  cluster.close(2);
  ASSERT_TRUE(cluster.until([&] { return appender->append(bytes_of("x")).code == Code::held; }));
  await_event(*events, Kind::standby_at_bound, 2);
  EXPECT_TRUE(log.standbys().at(0).at_bound);
  cluster.open(2);
  await_event(*events, Kind::standby_within_bound, 2);
  EXPECT_TRUE(cluster.until([&] { return appender->append(bytes_of("x")).code == Code::ok; }));
}

TEST(Events_R51, LeaderHearsOfASlowFollower) {
  ServedCluster cluster(
      {.runs_inline = true, .ring_bytes = 1 << 20, .suspect_after_us = 60'000'000});
  int leader = 0;
  const auto appender = cluster.appender_at_leader(leader);
  const auto events = must(cluster.log(leader).events());
  const int slow = leader % 3 + 1;
  const auto hears = [&](Kind kind) {
    LogEvent event;
    return events->next(event) == Code::ok && event.kind == kind && event.replica == replica(slow);
  };
  cluster.sleep(slow);
  const std::string payload(60 << 10, 'x');
  for (uint64_t i = 0; i < 6; ++i)
    ASSERT_EQ(appender->append_async(bytes_of(payload), i), Code::ok);
  EXPECT_TRUE(cluster.until([&] { return hears(Kind::slow); }));
  cluster.wake(slow);
  EXPECT_TRUE(cluster.until([&] { return hears(Kind::keeps_pace); }));
}

TEST(Events_R51, ReaderThatFallsBehindStillReachesThePresent) {
  engine::ConditionJournal journal;
  engine::LogCondition now;
  for (now.term = Term{1}; now.term <= Term{1000}; ++now.term.value) ASSERT_TRUE(journal.note(now));
  Term last;
  for (uint64_t next = 0; journal.read(next, now); last = now.term) EXPECT_GT(now.term, last);
  EXPECT_EQ(last, Term{1000});
}

}  // namespace
}  // namespace caisson::engine_test
