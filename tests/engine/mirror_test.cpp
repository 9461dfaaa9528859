// SPDX-License-Identifier: BSD-3-Clause
// R57 through the API: mirrors in this process, of engines on any fabric.
#include <gmock/gmock.h>

#include "tests/engine/server_fixture.hpp"
#include "tests/support/must.hpp"

namespace caisson::engine_test {
namespace {

using test::must;
using testing::HasSubstr;

class Mirrors_R57 : public testing::Test {
 protected:
  static constexpr uint64_t kRingBytes = 1 << 20;
  static constexpr size_t kLap = kRingBytes / 4096;

  void start(const std::function<void(LogOptions&, const std::string&)>& adjust = nullptr) {
    Shape shape;
    shape.ring_bytes = kRingBytes;
    shape.with_archives = shape.with_archives && !members_forget;
    shape.adjust = [adjust](EngineOptions& options) {
      if (adjust) adjust(options.logs[0], options.directory);
    };
    led.emplace(shape);
    ASSERT_NE(led->appender, nullptr);
  }
  static std::string address(uint16_t port) { return "127.0.0.1:" + std::to_string(port); }
  // It copies from the mirrors before it, or else from the members.
  MirrorOptions options_of(size_t index) const {
    MirrorOptions options;
    options.cluster = led->cluster.options(1).cluster;
    options.name = "m" + std::to_string(index);
    for (size_t above = index; above-- > 0;) options.sources.push_back(address(ports[above]));
    for (const PeerOptions& peer : led->cluster.options(1).peers)
      options.sources.push_back(address(peer.port));
    options.logs = {{"main", 1, kRingBytes}};
    options.tls = led->cluster.tls_of_mirror(options.name);
    options.listen_port = ports[index];
    options.verbs = led->cluster.options(1).verbs;
    options.log_level = led->cluster.options(1).log_level;
    return options;
  }
  static std::unique_ptr<Mirror> ready(const MirrorOptions& options) {
    auto mirror = must(Mirror::open(options));
    EXPECT_EQ(mirror->wait_ready(kPatienceNs), Code::ok) << mirror->status_json();
    return mirror;
  }
  static monitoring::MirroredLogStatus status(const Mirror& mirror) {
    return must(mirror.status()).logs.at(0);
  }
  static std::string entry_numbered(size_t number) {
    return std::to_string(number) + std::string(4000, '.');
  }
  // The log is trimmed as far as it can be, unless it has an archive.
  void append(size_t count, bool trims = true) {
    for (size_t i = 0; i < count; ++i) {
      if (trims && i % 32 == 31) (void)led->log().trim(led->log().trimmable());
      const Completion done =
          led->appender->append(bytes_of(entry_numbered(appended++)), {.timeout_ns = kPatienceNs});
      ASSERT_EQ(done.code, Code::ok);
      last = done.position;
    }
  }
  static void expect_next(Subscription& subscription, size_t from, size_t to) {
    for (size_t i = from; i < to; ++i) {
      Entry entry;
      ASSERT_EQ(subscription.next_wait(entry, kPatienceNs), Code::ok) << i;
      ASSERT_EQ(text_of(entry.payload), entry_numbered(i));
    }
  }
  void await(const Mirror& mirror) {
    ASSERT_TRUE(led->cluster.until([&] { return status(mirror).through >= last; }))
        << mirror.status_json();
  }
  ClientOptions client_of(size_t index, const std::string& name = "client") const {
    ClientOptions options;
    options.addresses = {address(ports[index])};
    options.tls = led->cluster.tls_of_client(name);
    options.cluster = led->cluster.options(1).cluster;
    options.name = name;
    options.mirrors = true;
    return options;
  }

  const std::vector<uint16_t> ports = free_ports(3);
  bool members_forget = false;  // true: in no setup do the members have an archive
  std::optional<Led> led;
  size_t appended = 0;
  Position last;
};

TEST_F(Mirrors_R57, AChainDeliversEachEntryOnceThroughTheDeathOfARelayAndOfTheLeader) {
  ASSERT_NO_FATAL_FAILURE(start());
  auto first = ready(options_of(0));
  auto relay = ready(options_of(1));
  const auto end = ready(options_of(2));
  const auto subscription = must(end->subscribe("main", Position{0}));
  for (int round = 0; round < 12 && !HasFailure(); ++round) {
    append(kLap / 4);
    if (round == 3) relay.reset();
    if (round == 6) first.reset();
    if (round == 9) {
      led->appender.reset();
      led->cluster.close(led->leader);
      led->cluster.open(led->leader);
      led->appender = led->cluster.appender_at_leader(led->leader);
    }
    expect_next(*subscription, appended - kLap / 4, appended);
  }
  EXPECT_EQ(status(*end).skipped_entries, 0U);
  EXPECT_TRUE(led->cluster.until([&] { return subscription->contact().has_value(); }));
}

TEST_F(Mirrors_R57, ReadsAreInPlaceAndHoldTheMirrorButNoMember) {
  members_forget = true;
  ASSERT_NO_FATAL_FAILURE(start());
  const auto mirror = ready(options_of(0));
  auto one = must(mirror->subscribe("main", Position{0}));
  auto other = must(mirror->subscribe("main", Position{0}));
  append(1);
  Entry entry;
  Entry same;
  ASSERT_EQ(one->next_wait(entry, kPatienceNs), Code::ok);
  ASSERT_EQ(other->next_wait(same, kPatienceNs), Code::ok);
  EXPECT_EQ(entry.payload.data(), same.payload.data());
  append(40 * kLap);  // more than the buffers of a connection hold
  EXPECT_EQ(text_of(entry.payload), entry_numbered(0));
  EXPECT_LT(status(*mirror).through, last);
  one.reset();
  other.reset();
  await(*mirror);
  EXPECT_GT(status(*mirror).skipped_entries, 0U);
  EXPECT_EQ(mirror->subscribe("main", Position{1}).error().code, Code::trimmed);
  EXPECT_EQ(mirror->subscribe("other", Position{1}).error().code, Code::not_found);
}

TEST_F(Mirrors_R57, AReaderThatWasOvertakenHoldsNothing) {
  ASSERT_NO_FATAL_FAILURE(start());
  append(kLap / 2);
  ASSERT_TRUE(led->cluster.until([&] { return led->log().trim(last) == Code::ok; }));
  MirrorOptions options = options_of(1);
  options.sources.resize(1);
  const auto mirror = must(Mirror::open(options));
  const auto early = must(mirror->subscribe("main", Position{1}));
  const auto first = ready(options_of(0));
  for (int round = 0; round < 8 && !HasFailure(); ++round) {
    append(kLap / 4);
    await(*mirror);
  }
  Entry entry;
  EXPECT_EQ(early->next(entry), Code::trimmed);
}

TEST_F(Mirrors_R57, AnArchiveGetsThePastAndSurvivesARestart) {
  ASSERT_NO_FATAL_FAILURE(start([](LogOptions& log, const std::string& home) {
    log.archive = home + "/archive";
    log.archive_segment_bytes = 256 << 10;
  }));
  append(3 * kLap, false);
  MirrorOptions options = options_of(0);
  options.logs[0].archive = led->cluster.directory() + "/mirrored";
  options.logs[0].archive_segment_bytes = 256 << 10;
  await(*ready(options));
  append(2 * kLap, false);
  const auto mirror = ready(options);
  expect_next(*must(mirror->subscribe("main", Position{0})), 0, appended);
  EXPECT_LT(status(*mirror).copied_bytes, 4 * kRingBytes) << "it has gone on after its archive";
  // No trim of the log reaches it, and it is the source of that past for others.
  ASSERT_TRUE(led->cluster.until([&] { return led->log().trim(last) == Code::ok; }));
  options = options_of(1);
  options.logs[0].archive = led->cluster.directory() + "/mirrored-again";
  const auto next = ready(options);
  expect_next(*must(next->subscribe("main", Position{0})), 0, appended);
}

TEST_F(Mirrors_R57, NoReadBeginsLateInSilence) {
  ASSERT_NO_FATAL_FAILURE(
      start([](LogOptions& log, const std::string& home) { log.archive = home + "/archive"; }));
  const auto first = ready(options_of(0));
  const auto second = ready(options_of(1));
  append(2 * kRingBytes / 4000, false);
  await(*second);
  const auto client = must(Client::connect(client_of(1, "alice")));
  Log& log = *must(client->open_log("main"));
  const Position oldest = status(*second).trimmed + 1;
  for (const auto& refused : {second->subscribe("main", Position{0}), log.subscribe(Position{0})}) {
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, Code::damaged);
    EXPECT_THAT(refused.error().message, HasSubstr("only from position"));
  }
  EXPECT_TRUE(log.subscribe(oldest + 10));
}

TEST_F(Mirrors_R57, AnArchiveGetsNoGap) {
  members_forget = true;
  ASSERT_NO_FATAL_FAILURE(start());
  MirrorOptions options = options_of(0);
  options.logs[0].archive = led->cluster.directory() + "/mirrored";
  append(10, false);
  {
    const auto mirror = ready(options);
    ASSERT_TRUE(led->cluster.until([&] { return status(*mirror).archive->through >= last; }));
  }
  append(3 * kLap);
  const auto mirror = must(Mirror::open(options));
  ASSERT_TRUE(led->cluster.until([&] { return !status(*mirror).fault.empty(); }));
  EXPECT_THAT(status(*mirror).fault, HasSubstr("must have no gap"));
  expect_next(*must(mirror->subscribe("main", Position{0})), 0, 10);
}

TEST_F(Mirrors_R57, ClientsReadWithTheRightsThatTheMembersGive) {
  ASSERT_NO_FATAL_FAILURE(
      start([](LogOptions& log, const std::string& /*home*/) { log.rights.readers = {"alice"}; }));
  const auto first = ready(options_of(0));
  const auto second = ready(options_of(1));
  append(10, false);
  const auto alice = must(Client::connect(client_of(1, "alice")));
  Log& log = *must(alice->open_log("main"));
  const auto subscription = must(log.subscribe(Position{0}));
  append(10, false);
  expect_next(*subscription, 0, appended);
  EXPECT_EQ(log.appender().error().code, Code::unsupported);
  EXPECT_EQ(log.status().error().code, Code::unsupported);
  EXPECT_EQ(must(Client::connect(client_of(1, "bob")))->open_log("main").error().code,
            Code::denied);
  ClientOptions mistaken = client_of(1, "alice");
  mistaken.mirrors = false;
  EXPECT_THAT(Client::connect(mistaken).error().message, HasSubstr("mirrors = true"));
}

TEST_F(Mirrors_R57, AReadThatWaitsEndsWithTheRightOfItsClient) {
  ASSERT_NO_FATAL_FAILURE(start());
  auto first = ready(options_of(0));
  MirrorOptions options = options_of(1);
  options.sources.resize(1);
  const auto second = ready(options);
  const auto alice = must(Client::connect(client_of(1, "alice")));
  const auto subscription = must(must(alice->open_log("main"))->subscribe(Position{0}));
  append(1, false);
  expect_next(*subscription, 0, 1);
  Entry entry;
  ASSERT_EQ(subscription->next_wait(entry, kSecondNs / 10), Code::timed_out);
  // The library also asks a silent mirror anew, and may be refused for that. This one only waits.
  Connection waiting(led->cluster, ports[1], true);
  const protocol::Read follow{.log = 1, .from = last, .to = {}, .follow = true};
  ASSERT_EQ(waiting.ask<protocol::Entries>(follow).entries.size(), 1u);
  first.reset();
  options = options_of(0);
  options.logs[0].readers = {"bob"};
  first = ready(options);
  append(1, false);
  await(*second);
  EXPECT_EQ(subscription->next_wait(entry, kPatienceNs), Code::denied);
  EXPECT_EQ(waiting.expect<protocol::Failed>().code, Code::denied);
}

TEST_F(Mirrors_R57, AReaderLearnsThatNoLeaderIsHeard) {
  ASSERT_NO_FATAL_FAILURE(start());
  const auto mirror = ready(options_of(0));
  const auto subscription = must(mirror->subscribe("main", Position{0}));
  append(1);
  expect_next(*subscription, 0, 1);
  EXPECT_TRUE(led->cluster.until([&] { return subscription->contact().has_value(); }));
  led->appender.reset();
  for (int id = 1; id <= 3; ++id) led->cluster.close(id);
  ASSERT_TRUE(led->cluster.until([&] { return !subscription->contact(); }));
  EXPECT_EQ(subscription->contact().error().code, Code::no_quorum);
  EXPECT_FALSE(status(*mirror).behind_entries);
  for (int id = 1; id <= 3; ++id) led->cluster.open(id);
  led->appender = led->cluster.appender_at_leader(led->leader);
  append(1);
  expect_next(*subscription, 1, 2);
  mirror->close();
  Entry entry;
  EXPECT_EQ(subscription->next(entry), Code::closed);
}

TEST_F(Mirrors_R57, WithAdaptersMirrorsReadOneSidedly) {
  if (adapter_wanted() == nullptr) GTEST_SKIP() << "CAISSON_TEST_VERBS names no adapter";
  ASSERT_NO_FATAL_FAILURE(start());
  const auto first = ready(options_of(0));
  const auto second = ready(options_of(1));
  const auto by_verbs = [&] {
    return status(*first).copies_by == "verbs" && status(*second).copies_by == "verbs";
  };
  ASSERT_TRUE(led->cluster.until(by_verbs)) << first->status_json() << second->status_json();
  const auto subscription = must(second->subscribe("main", Position{0}));
  const uint64_t changes = status(*first).source_changes;
  for (int round = 0; round < 12 && !HasFailure(); ++round) {
    append(kLap / 4);
    expect_next(*subscription, appended - kLap / 4, appended);
    EXPECT_TRUE(by_verbs() || status(*first).source_changes != changes) << first->status_json();
  }
}

}  // namespace
}  // namespace caisson::engine_test
