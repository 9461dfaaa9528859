// SPDX-License-Identifier: BSD-3-Clause
// R66: a subscription delivers each entry once and in order, or fails with a typed error.
#include "tests/client/set_back.hpp"

namespace caisson::engine_test {
namespace {

Token append(Log& log, int count, const std::string& payload) {
  const auto appender = must(log.appender());
  for (int i = 1; i < count; ++i) EXPECT_EQ(appender->append(bytes_of(payload)).code, Code::ok);
  return appender->append(bytes_of(payload)).token();
}

// The next payload, or the name of the error.
std::string next_of(Subscription& entries, uint64_t timeout_ns = kPatienceNs) {
  Entry entry;
  const Code code = entries.next_wait(entry, timeout_ns);
  return code == Code::ok ? text_of(entry.payload) : std::string(name(code));
}

std::string first_after(Log& log, Token seen) {
  const auto entries = log.subscribe(Position{0}, {.seen = seen});
  return entries ? next_of(**entries) : std::string(name(entries.error().code));
}

// The parameter is the number of entries that follow the recovery.
class Continuity : public testing::TestWithParam<int> {};

TEST_P(Continuity, ReaderOfLostEntriesGetsSetBackAndTheOthersGoOn) {
  ServedCluster cluster;
  Log& remote = cluster.connect();
  const Token kept = append(remote, 1, "kept");
  const auto ahead = must(remote.subscribe(Position{0}));
  EXPECT_EQ(next_of(*ahead), "kept");
  EXPECT_EQ(ahead->seen(), kept);
  Token lost;
  ASSERT_NO_FATAL_FAILURE(set_back(cluster, [&] {
    lost = append(remote, 20, "lost");
    while (ahead->passed() < lost.position) ASSERT_EQ(next_of(*ahead), "lost");
  }));
  Log& local = cluster.log(3);
  EXPECT_GT(append(local, GetParam(), "new"), lost);
  for (int call = 0; call < 2; ++call) EXPECT_EQ(next_of(*ahead), "set_back");
  for (Log* const log : {&local, &remote}) {
    EXPECT_EQ(first_after(*log, lost), "set_back");
    EXPECT_EQ(first_after(*log, kept), "new");
  }
  EXPECT_TRUE(cluster.until([&] { return remote.tail() == local.tail(); }));
}

INSTANTIATE_TEST_SUITE_P(Log, Continuity, testing::Values(1, 50), [](const auto& with) {
  return with.param == 1 ? "StaysShorter" : "GrowsBeyond";
});

TEST(ContinuityOfAFollower, ReplicaThatIsOnlyBehindLetsTheReaderWait) {
  Led led(inline_shape());
  const int follower = led.leader % 3 + 1;
  led.cluster.close(follower);
  const Token seen = led.appender->append(bytes_of("seen")).token();
  ASSERT_EQ(led.appender->append(bytes_of("next")).code, Code::ok);
  led.cluster.open(follower);
  const auto entries = must(led.cluster.log(follower).subscribe(Position{0}, {.seen = seen}));
  Entry entry;
  Code code = entries->next(entry);
  EXPECT_EQ(code, Code::not_yet);
  ASSERT_TRUE(led.cluster.until([&] { return (code = entries->next(entry)) != Code::not_yet; }));
  EXPECT_TRUE(code == Code::ok && text_of(entry.payload) == "next") << name(code);
}

// The buffers of the connection are full, and the node sees no progress for longer than the hold.
// The slow entries fit into the first reply, because a read from the socket would show progress.
TEST(SlowReader, ClientThatWorksThroughABacklogKeepsItsHold) {
  constexpr int kSlowEntries = 12;
  constexpr int kEntries = 220;
  constexpr uint64_t kHoldNs = kSecondNs;
  Shape shape;
  shape.ring_bytes = 32 << 20;
  ServedCluster cluster(shape);
  Log& local = cluster.log(cluster.leader());
  const std::string payload(128 << 10, 'x');
  append(local, kSlowEntries, "slow");
  const Position last = append(local, kEntries, payload).position;
  for (const int node : {1, 2, 3})
    ASSERT_TRUE(cluster.until([&] { return cluster.log(node).marks().committed >= last; }));
  const auto entries = must(cluster.connect().subscribe(Position{0}, {.hold_ttl_ns = kHoldNs}));
  for (int i = 0; i < kSlowEntries; ++i) {
    ASSERT_EQ(next_of(*entries), "slow");
    std::this_thread::sleep_for(std::chrono::nanoseconds(kHoldNs / 4));
  }
  (void)local.trim(local.trimmable());
  for (int i = 0; i < kEntries; ++i) ASSERT_TRUE(next_of(*entries) == payload) << i;
}

}  // namespace
}  // namespace caisson::engine_test
