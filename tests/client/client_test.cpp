// SPDX-License-Identifier: BSD-3-Clause
// Clients and forwarding streams while the cluster changes (R48).
#include <future>

#include "tests/client/served_cluster.hpp"

namespace caisson::engine_test {
namespace {

// Appends numbers, thousands at a time, and calls `strike` while they are under way.
void expect_once_and_in_order(Log& log, const std::function<void()>& strike) {
  constexpr uint64_t kOutstanding = 4000;
  const auto appender = must(log.appender({.outstanding_max = kOutstanding, .forward = true}));
  const auto entries = must(log.subscribe(Position{0}));
  for (uint64_t first = 0; first < 4 * kOutstanding; first += kOutstanding) {
    for (uint64_t i = first; i < first + kOutstanding; ++i)
      ASSERT_EQ(appender->append_async(bytes_of(std::to_string(i)), i), Code::ok);
    EXPECT_EQ(appender->append_async(bytes_of("one too many"), 0), Code::again);
    strike();
    for (const Completion& done : await_completions(*appender, kOutstanding)) {
      Entry entry;
      ASSERT_EQ(done.code, Code::ok) << appender->explain(done.code);
      ASSERT_EQ(entries->next_wait(entry, kPatienceNs), Code::ok);
      ASSERT_EQ(text_of(entry.payload), std::to_string(done.tag));
      ASSERT_EQ(entry.position, done.position);
      ASSERT_EQ(entry.identity, (EntryIdentity{appender->last_identity().client, 1, done.tag + 1}));
    }
  }
}

TEST(Clients_R48, PipelinedAppendsAndSubscriptionsSurviveFailovers) {
  ServedCluster cluster;
  expect_once_and_in_order(cluster.connect(), [&] {
    const int leader = cluster.leader();
    cluster.close(leader);
    cluster.open(leader);
  });
}

TEST(Clients_R48, ForwardingIsOptInAndFollowsTheLeadToEveryReplica) {
  ServedCluster cluster;
  Log& follower = cluster.log(cluster.leader() % 3 + 1);
  expect_error(follower.appender(), Code::not_leader, "leads");
  expect_error(must(follower.appender({.forward = true}))->claim(8), Code::unsupported,
               "use append()");
  Log& operators = cluster.connect();
  expect_once_and_in_order(follower, [&] {
    const ReplicaId next = replica(cluster.leader() % 3 + 1);
    EXPECT_TRUE(cluster.until([&] { return operators.hand_over(next, kPatienceNs) == Code::ok; }));
  });
}

TEST(Clients_R48, AppendsArriveWhileTheApplicationDoesSomethingElse) {
  ServedCluster cluster;
  const auto appender = must(cluster.connect().appender());
  cluster.close(cluster.leader());
  for (uint64_t i = 0; i < 100; ++i) ASSERT_EQ(appender->append_async(bytes_of("x"), i), Code::ok);
  EXPECT_TRUE(cluster.until([&] { return cluster.payloads().size() == 100; }));
}

TEST(Clients_R48, PausedLeaderIsLeftForItsSuccessor) {
  ServedCluster cluster(inline_shape());
  const auto turning = [&](auto call) {
    auto result = std::async(std::launch::async, call);
    while (result.wait_for(std::chrono::seconds(0)) != std::future_status::ready) cluster.turn();
    return result.get();
  };
  const auto appender = turning([&] { return must(cluster.connect().appender()); });
  const int paused = cluster.leader();
  cluster.sleep(paused);
  const Completion done =
      turning([&] { return appender->append(bytes_of("once"), {.timeout_ns = kPatienceNs}); });
  ASSERT_EQ(done.code, Code::ok);
  cluster.wake(paused);
  ASSERT_TRUE(cluster.until([&] { return cluster.log(paused).tail() >= done.position; }));
  EXPECT_THAT(cluster.contents(paused), ElementsAre("once"));
}

TEST(Clients_R48, NewMemberIsFoundAfterEveryKnownNodeHasGone) {
  ServedCluster cluster(
      {.replicas = 2, .adjust = [](EngineOptions& options) { options.peers[1].spare = true; }});
  Log& log = cluster.connect();
  const auto appender = must(log.appender());
  ASSERT_TRUE(cluster.until(
      [&] { return log.change_members({.add = just(replica(2))}, kPatienceNs) == Code::ok; }));
  ASSERT_EQ(log.change_members({.remove = just(replica(1)), .accept_loss = true}, kPatienceNs),
            Code::ok);
  ASSERT_EQ(cluster.leader({}, {1}), 2);
  cluster.close(1);
  EXPECT_EQ(appender->append(bytes_of("x"), {.timeout_ns = kPatienceNs}).code, Code::ok);
  EXPECT_EQ(log.members().voters, just(replica(2)));
}

TEST(Clients_R48, WithoutAQuorumReadsGoOnAndAppendsTimeOutWithAReason) {
  ServedCluster cluster;
  Log& log = cluster.connect();
  const auto appender = must(log.appender());
  const Completion first = appender->append(bytes_of("first"));
  const int leader = cluster.leader();
  ASSERT_EQ(cluster.log(leader % 3 + 1).wait_for(first.position, kPatienceNs), Code::ok);
  cluster.close((leader + 1) % 3 + 1);
  cluster.close(leader);
  EXPECT_EQ(appender->append(bytes_of("late"), {.timeout_ns = kSecondNs}).code, Code::timed_out);
  EXPECT_THAT(appender->explain(Code::timed_out), HasSubstr("no node runs there"));
  expect_error(log.read_point(ReadPath::leader, kSecondNs / 10), Code::no_quorum,
               "log 'main' has no leader");
  std::vector<std::byte> payload;
  EXPECT_EQ(log.read(first.position, payload), Code::ok);
  cluster.open(leader);
  EXPECT_TRUE(cluster.until([&] { return cluster.payloads().size() == 2; }))
      << "the client goes on sending";
  EXPECT_EQ(appender->append(bytes_of("last"), {.timeout_ns = kPatienceNs}).code, Code::ok);
  EXPECT_THAT(cluster.payloads(), ElementsAre("first", "late", "last"));
}

TEST(Clients_R48, AppendThatWaitsForADeadVoterHoldsUpNoOtherClient) {
  ServedCluster cluster;
  Log& log = cluster.connect();
  cluster.close(cluster.leader() % 3 + 1);
  ASSERT_TRUE(cluster.until([&] { return !cluster.engine(cluster.leader()).suspected().empty(); }));
  const auto waits = must(log.appender());
  ASSERT_EQ(
      waits->append(bytes_of("all"), {.durability = Durability::all, .timeout_ns = kSecondNs / 10})
          .code,
      Code::timed_out);
  const auto other = must(log.appender({.outstanding_max = 10'000}));
  for (uint64_t i = 0; i < 10'000; ++i) ASSERT_EQ(other->append_async(bytes_of("x"), i), Code::ok);
  EXPECT_EQ(await_completions(*other, 10'000).back().code, Code::ok);
}

TEST(Clients_R48, TrimNamesItsHolderAndANameOutlivesItAndARestart) {
  ServedCluster cluster;
  Log& log = cluster.connect();
  const Completion first = must(log.appender())->append(bytes_of("once"), {.name = "order"});
  {
    const auto hold = must(cluster.log(cluster.leader()).hold(Position{0}, {"audit", kPatienceNs}));
    TrimHolder holder;
    EXPECT_EQ(log.trim(first.position, holder), Code::held);
    EXPECT_EQ(holder.reader, "audit");
  }
  ASSERT_TRUE(cluster.until(
      [&] { return log.trimmable() >= first.position && log.trim(first.position) == Code::ok; }));
  expect_error(log.subscribe(first.position), Code::trimmed, "the oldest entry held");
  for (int id = 1; id <= 3; ++id)
    ASSERT_TRUE(cluster.until([&] { return cluster.log(id).marks().trimmed == first.position; }));
  for (int id = 1; id <= 3; ++id) cluster.close(id);
  for (int id = 1; id <= 2; ++id) cluster.open(id);
  const auto appender = must(log.appender());
  EXPECT_EQ(appender->append(bytes_of("once"), {.name = "order"}).token(), first.token());
  EXPECT_EQ(appender->append(bytes_of("new"), {.name = "another"}).code, Code::ok)
      << "replica 3 need not be asked again";
  EXPECT_THAT(cluster.payloads(), ElementsAre("new"));
}

TEST(Clients_R48, NamesLastAsConfiguredAndAFullTableRefusesOnlyNewOnes) {
  ServedCluster cluster({.ring_bytes = 1 << 20, .adjust = [](EngineOptions& options) {
                           options.logs[0].name_entries = 100'000;
                         }});
  const auto appender = must(cluster.connect().appender());
  for (uint64_t i = 0; i <= 256; ++i)
    ASSERT_EQ(appender->append_async(bytes_of("x"), i, {.name = std::to_string(i)}), Code::ok);
  const auto done = await_completions(*appender, 257);
  EXPECT_EQ(done[255].code, Code::ok);
  EXPECT_EQ(done[256].code, Code::no_space);
  EXPECT_EQ(appender->append(bytes_of("x"), {.name = "0"}).code, Code::broken_stream);
  const auto next = must(cluster.connect().appender());
  EXPECT_EQ(next->append(bytes_of("x"), {.name = "0"}).token(), done[0].token());
}

TEST(Clients_R48, NamesThatWaitForRoomHoldUpNoClientWithoutNames) {
  ServedCluster cluster({.replicas = 1, .ring_bytes = 1 << 20});
  // This ring takes a burst of about 2,700 names, and 70 a second after that.
  constexpr uint64_t kBurst = 2600;
  const auto named = must(cluster.connect().appender({.outstanding_max = 4096}));
  const auto plain = must(cluster.connect().appender());
  for (uint64_t i = 0; i < kBurst + 1000; ++i)
    ASSERT_EQ(named->append_async({}, i, {.name = std::to_string(i)}), Code::ok);
  EXPECT_EQ(await_completions(*named, kBurst).back().code, Code::ok);
  const Completion done = plain->append(bytes_of("x"));
  EXPECT_EQ(done.code, Code::ok);
  EXPECT_LT(done.position.value, 2 * (kBurst + 800)) << "it has waited for the names";
}

// The entries are more than the sockets hold, so the node cannot send them all.
TEST(Clients_R48, SubscriptionThatIsNotReadHoldsTheTrimOnlyForItsTime) {
  Shape shape;
  shape.ring_bytes = 64 << 20;
  ServedCluster cluster(shape);
  const auto entries = must(cluster.connect().subscribe(Position{0}, {.hold_ttl_ns = 1'000'000}));
  Log& log = cluster.log(cluster.leader());
  const auto appender = must(log.appender());
  Position last;
  for (int i = 0; i < 160; ++i)
    last = appender->append(bytes_of(std::string(200'000, 'x'))).position;
  const Position most{last.value - 20};
  EXPECT_TRUE(cluster.until([&] { return log.trim(most) == Code::ok; }, 5 * kSecondNs));
}

TEST(Clients_R48, CloseEndsCallsThatWait) {
  ServedCluster cluster;
  const auto client = must(Client::connect(cluster.client_options()));
  Log& log = *must(client->open_log("main"));
  const auto appender = must(log.appender());
  const auto entries = must(log.subscribe(Position{0}));
  auto waited =
      std::async(std::launch::async, [&] { return log.wait_for(Position{99}, kNoDeadline); });
  EXPECT_EQ(waited.wait_for(std::chrono::milliseconds(500)), std::future_status::timeout);
  client->close();
  Entry entry;
  EXPECT_EQ(waited.get(), Code::closed);
  EXPECT_EQ(entries->next_wait(entry, kNoDeadline), Code::closed);
  EXPECT_EQ(appender->append(bytes_of("x")).code, Code::closed);
}

}  // namespace
}  // namespace caisson::engine_test
