// SPDX-License-Identifier: BSD-3-Clause
// A client tells a slow link from a dead one, and a quiet log from a cluster that does not answer.
#include "base/clock.hpp"
#include "core/client/advice.hpp"
#include "core/control/wire_code.hpp"
#include "tests/client/relay.hpp"
#include "tests/client/served_cluster.hpp"

namespace caisson::engine_test {
namespace {

// One replica, which its client reaches only through a relay.
class RelayedClient : public testing::Test {
 protected:
  RelayedClient()
      : cluster_({.replicas = 1, .adjust = [port = relay_.port()](EngineOptions& options) {
                    options.peers[0].port = port;
                  }}) {
    relay_.aim_at(cluster_.options(1).listen_port);
    ClientOptions options = relayed_options();
    options.on_log = [this](std::string_view line) {
      const std::lock_guard lock(mutex_);
      lines_ += std::string(line) + "\n";
    };
    client_ = must(Client::connect(options));
    log_ = must(client_->open_log("main"));
  }
  ClientOptions relayed_options() {
    ClientOptions options = cluster_.client_options();
    options.addresses = {"127.0.0.1:" + std::to_string(relay_.port())};
    return options;
  }
  std::string lines() {
    const std::lock_guard lock(mutex_);
    return lines_;
  }

  Relay relay_;
  ServedCluster cluster_;
  std::mutex mutex_;
  std::string lines_;
  std::unique_ptr<Client> client_;
  Log* log_ = nullptr;
};

TEST_F(RelayedClient, SlowLinkCarriesALargeEntryBothWaysOnOneConnection) {
  const auto appender = must(log_->appender());
  const std::string large(120'000, 'x');
  relay_.limit(30'000);  // longer than a client waits before it replaces a silent connection
  ASSERT_EQ(appender->append(bytes_of(large), {.timeout_ns = 20 * kSecondNs}).code, Code::ok);
  EXPECT_EQ(client_->state().reconnections, 0U) << lines();
  const auto entries = must(log_->subscribe(Position{0}));
  Entry entry;
  ASSERT_EQ(entries->next_wait(entry, 20 * kSecondNs), Code::ok);
  EXPECT_EQ(text_of(entry.payload), large);
  EXPECT_EQ(client_->state().reconnections, 0U) << lines();
}

TEST_F(RelayedClient, ForgottenConnectionsAreReplacedLongBeforeTheTimeout) {
  const auto appender = must(log_->appender());
  const auto entries = must(log_->subscribe(Position{0}));
  const Position first = appender->append(bytes_of("before")).position;
  std::vector<std::byte> payload;
  Entry entry;
  ASSERT_EQ(log_->read(first, payload), Code::ok);
  ASSERT_EQ(entries->next_wait(entry, kPatienceNs), Code::ok);
  relay_.forget();
  const uint64_t began_ns = monotonic_ns();
  EXPECT_EQ(log_->read(first, payload), Code::ok);
  EXPECT_EQ(appender->append(bytes_of("after"), {.timeout_ns = kPatienceNs}).code, Code::ok);
  ASSERT_EQ(entries->next_wait(entry, kPatienceNs), Code::ok);
  EXPECT_EQ(text_of(entry.payload), "after");
  EXPECT_LT(monotonic_ns() - began_ns, 10 * kSecondNs) << "each of the three has waited too long";
  EXPECT_THAT(cluster_.payloads(), ElementsAre("before", "after"));
  const ClientState state = client_->state();
  EXPECT_EQ(state.reconnections, 3U);
  ASSERT_EQ(state.connections.size(), 3U);
  EXPECT_TRUE(state.connections[0].leads && state.connections[0].replica == replica(1));
  EXPECT_THAT(state.last_problem, HasSubstr("is silent"));
  EXPECT_THAT(lines(), HasSubstr("log 'main': connected to replica 1 at 127.0.0.1:"));
}

TEST_F(RelayedClient, HandshakeThatWasLateGetsLongerTheNextTime) {
  relay_.delay(10'500);  // the first dial has 10 s
  ClientOptions options = relayed_options();
  options.timeout_ns = 32 * kSecondNs;
  const auto client = Client::connect(options);
  EXPECT_TRUE(client) << client.error().message;
}

TEST_F(RelayedClient, NodeThatWasSlowToShakeHandsIsAwaitedBeforeOthersAreDialled) {
  const Relay other;
  relay_.delay(2000);
  ClientOptions options = cluster_.client_options();
  options.addresses = {"127.0.0.1:" + std::to_string(relay_.port()),
                       "127.0.0.1:" + std::to_string(other.port())};
  const auto client = must(Client::connect(options));
  ASSERT_GT(other.accepted(), 0) << "the first handshake has only the usual head start";
  relay_.delay(1500);
  const int dials = other.accepted();
  must(client->open_log("main"));
  EXPECT_LE(other.accepted(), dials + 1) << "one dial of the first search may be counted late";
}

LogEvent next_leader_event(Events& events) {
  for (LogEvent event;;) {
    const Code code = events.next_wait(event, kPatienceNs);
    if (code == Code::ok && event.kind == LogEvent::Kind::leader) return event;
    if (code != Code::ok && code != Code::no_quorum) throw std::runtime_error(events.explain(code));
  }
}

TEST(Silence_R48, ReleasedCallsKeepTheirTimeoutAndNewOnesSayThatNoNodeAnswers) {
  ServedCluster cluster({.replicas = 1});
  ClientOptions options = cluster.client_options();
  options.timeout_ns = 2 * kSecondNs;
  const auto client = must(Client::connect(options));
  EXPECT_TRUE(client->state().connected());
  Log& log = *must(client->open_log("main"));
  const auto entries = must(log.subscribe(Position{0}));
  const auto events = must(log.events());
  Entry entry;
  EXPECT_EQ(next_leader_event(*events).replica, replica(1));
  EXPECT_EQ(entries->next_wait(entry, 1000), Code::timed_out);
  EXPECT_TRUE(entries->contact());
  EXPECT_EQ(must(log.ask_overview()).leadership.leader, replica(1));

  cluster.close(1);
  EXPECT_FALSE(client->state().connected());
  EXPECT_EQ(next_leader_event(*events).replica, ReplicaId{});
  EXPECT_EQ(entries->next_wait(entry, kSecondNs / 10), Code::timed_out);
  expect_error(entries->contact(), Code::no_quorum, "no node runs there");
  EXPECT_THAT(entries->explain(Code::timed_out), HasSubstr("no node runs there"));
  EXPECT_EQ(log.wait_for(Position{99}, 1000), Code::timed_out);
  EXPECT_THAT(log.explain(Code::timed_out), HasSubstr("no node runs there"));
  expect_error(log.ask_overview(), Code::no_quorum, "no node runs there");

  cluster.open(1);
  EXPECT_EQ(next_leader_event(*events).replica, replica(1));
}

TEST(Silence_R48, WaitsEndWithNoQuorumWhileAMajorityIsAwayAndGoOnAfterwards) {
  for (const bool leader_stays : {true, false}) {
    SCOPED_TRACE(leader_stays ? "the leader stays" : "a follower stays");
    ServedCluster cluster;
    ClientOptions options = cluster.client_options();
    options.no_quorum_after_ns = test::patient(kSecondNs / 2);  // a connection has to fit in
    const auto client = must(Client::connect(options));
    Log& log = *must(client->open_log("main"));
    const auto entries = must(log.subscribe(Position{0}));
    const auto events = must(log.events());
    Entry entry;
    EXPECT_EQ(entries->next_wait(entry, 2 * options.no_quorum_after_ns), Code::timed_out)
        << "the log is only quiet";

    const int stays = leader_stays ? cluster.leader() : cluster.leader() % 3 + 1;
    for (int id = 1; id <= 3; ++id) {
      if (id != stays) cluster.close(id);
    }
    EXPECT_EQ(entries->next_wait(entry, 20 * kSecondNs), Code::no_quorum);
    EXPECT_THAT(entries->explain(Code::no_quorum), HasSubstr("has no leader that can be reached"));
    EXPECT_EQ(entries->next(entry), Code::no_quorum);
    EXPECT_EQ(log.wait_for(Position{99}, 20 * kSecondNs), Code::no_quorum);
    Code code = Code::ok;
    for (LogEvent event; code == Code::ok;) code = events->next_wait(event, 20 * kSecondNs);
    EXPECT_EQ(code, Code::no_quorum);

    cluster.open(stays % 3 + 1);
    ASSERT_NE(cluster.leader(), 0);
    ASSERT_EQ(must(log.appender())->append(bytes_of("back")).code, Code::ok);
    ASSERT_TRUE(cluster.until([&] { return entries->next(entry) == Code::ok; }));
    EXPECT_EQ(text_of(entry.payload), "back");
    EXPECT_TRUE(cluster.until([&] { return entries->next(entry) == Code::not_yet; }));
  }
}

TEST(Silence_R48, EveryCodeHasACauseAndACure) {
  for (uint32_t number = 1; const auto code = control::code_from_wire(number); ++number) {
    EXPECT_THAT(std::string(client::advice(*code)), testing::ContainsRegex(".{12}[;:] .{6}"))
        << name(*code);
    EXPECT_THAT(client::why_refused("main", *code, 1), testing::ContainsRegex("': .{12}.*[;:] "));
  }
}

}  // namespace
}  // namespace caisson::engine_test
