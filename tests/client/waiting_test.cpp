// SPDX-License-Identifier: BSD-3-Clause
// How an application waits for a client: interrupted, or in its own event loop.
#include <poll.h>

#include <future>

#include "base/deadline.hpp"
#include "tests/client/served_cluster.hpp"

namespace caisson::engine_test {
namespace {

// Runs `call` with an interrupt that comes after it has waited for 30 ms.
template <class Call>
auto interrupting(const Call& call) {
  const uint64_t at_ns = deadline_in(30'000'000);
  const InterruptScope scope([&] { return monotonic_ns() >= at_ns; });
  auto result = call();
  EXPECT_GE(monotonic_ns(), at_ns);
  EXPECT_LT(monotonic_ns(), at_ns + kPatienceNs / 4);
  return result;
}

bool becomes_readable(int descriptor, int within_ms = 60'000) {
  pollfd watched{descriptor, POLLIN, 0};
  return ::poll(&watched, 1, within_ms) == 1;
}

TEST(Interrupts_R48, EveryWaitOfAClientEndsAndTakenAppendsArriveOnce) {
  ServedCluster cluster({.replicas = 1});
  Log& log = cluster.connect();
  const auto appender = must(log.appender());
  const auto entries = must(log.subscribe(Position{0}));
  const auto events = must(log.events());
  Entry entry;
  LogEvent event;
  while (events->next(event) == Code::ok) {
  }
  EXPECT_EQ(interrupting([&] { return entries->next_wait(entry, kPatienceNs); }), Code::timed_out);
  EXPECT_EQ(interrupting([&] { return events->next_wait(event, kPatienceNs); }), Code::timed_out);
  EXPECT_EQ(interrupting([&] { return log.wait_for(Position{99}, kPatienceNs); }), Code::timed_out);

  cluster.close(1);
  std::vector<std::byte> payload;
  std::array<Completion, 2> done;
  const AppendOptions patient{.timeout_ns = kPatienceNs};
  EXPECT_EQ(interrupting([&] { return appender->append(bytes_of("1"), patient).code; }),
            Code::timed_out);
  ASSERT_EQ(appender->append_async(bytes_of("2"), 2), Code::ok);
  EXPECT_EQ(interrupting([&] { return appender->flush(kPatienceNs); }), Code::timed_out);
  EXPECT_EQ(interrupting([&] { return appender->make_durable(kPatienceNs); }), Code::timed_out);
  EXPECT_EQ(interrupting([&] { return appender->completions_wait(done, kPatienceNs); }), 0U);
  EXPECT_EQ(interrupting([&] { return log.read(Position{1}, payload); }), Code::no_quorum);
  EXPECT_EQ(interrupting([&] { return log.hand_over(replica(1), kPatienceNs); }), Code::timed_out);
  EXPECT_FALSE(interrupting([&] { return log.read_point(ReadPath::leader, kPatienceNs); }));
  EXPECT_FALSE(interrupting([&] { return log.appender({.timeout_ns = kPatienceNs}); }));
  EXPECT_FALSE(interrupting([&] { return log.subscribe(Position{0}); }));
  EXPECT_FALSE(interrupting([&] { return Client::connect(cluster.client_options()); }));

  cluster.open(1);
  EXPECT_EQ(appender->append(bytes_of("3"), patient).code, Code::ok);
  EXPECT_THAT(cluster.payloads(), ElementsAre("1", "2", "3"));
}

TEST(Interrupts_R48, WaitsOfAnEngineEndAndOnlyTheInnermostScopeIsAsked) {
  ServedCluster cluster({.replicas = 1});
  Log& log = cluster.log(1);
  const auto entries = must(log.subscribe(Position{0}));
  Entry entry;
  const InterruptScope outer([] { return true; });
  EXPECT_EQ(interrupting([&] { return entries->next_wait(entry, kPatienceNs); }), Code::timed_out);
  EXPECT_EQ(log.wait_for(Position{99}, kNoDeadline), Code::timed_out);
  EXPECT_EQ(must(log.appender())->append(bytes_of("x")).code, Code::ok);
}

TEST(Descriptors_R48, EventLoopGetsEveryCompletionAndEntryOverAFailover) {
  ServedCluster cluster;
  Log& log = cluster.connect();
  const auto appender = must(log.appender());
  const auto entries = must(log.subscribe(Position{0}));
  std::array<pollfd, 2> watched{
      {{must(appender->descriptor()), POLLIN, 0}, {must(entries->descriptor()), POLLIN, 0}}};
  constexpr size_t kEach = 300;
  size_t completed = 0, delivered = 0;
  for (size_t round = 1; round <= 2; ++round) {
    for (size_t i = (round - 1) * kEach; i < round * kEach; ++i)
      ASSERT_EQ(appender->append_async(bytes_of(std::to_string(i)), i), Code::ok);
    if (round == 2) cluster.close(cluster.leader());
    while (completed < round * kEach || delivered < round * kEach) {
      ASSERT_GT(::poll(watched.data(), watched.size(), 60'000), 0);
      std::array<Completion, 7> done;  // fewer than there are
      const size_t count = watched[0].revents != 0 ? appender->completions(done) : 0;
      for (const Completion& each : std::span(done).first(count)) ASSERT_EQ(each.code, Code::ok);
      completed += count;
      for (Entry entry; watched[1].revents != 0 && entries->next(entry) == Code::ok;)
        ASSERT_EQ(text_of(entry.payload), std::to_string(delivered++));
    }
  }
  EXPECT_EQ(must(appender->descriptor()), watched[0].fd);
}

TEST(Descriptors_R48, IdleObjectsLetTheLoopSleepAlsoWithoutANode) {
  ServedCluster cluster({.replicas = 1});
  Log& log = cluster.connect();
  const auto appender = must(log.appender());
  const auto entries = must(log.subscribe(Position{0}));
  const auto wakes_in_half_a_second = [](int descriptor, const auto& serve) {
    int wakes = 0;
    for (const uint64_t end_ns = deadline_in(kSecondNs / 2); !has_passed(end_ns);) {
      if (!becomes_readable(descriptor, 100)) continue;
      ++wakes;
      serve();
    }
    return wakes;
  };
  Entry entry;
  std::array<Completion, 1> done;
  for (const bool with_node : {true, false}) {
    if (!with_node) cluster.close(1);
    EXPECT_LE(
        wakes_in_half_a_second(must(appender->descriptor()), [&] { appender->completions(done); }),
        4);
    EXPECT_LE(
        wakes_in_half_a_second(must(entries->descriptor()), [&] { (void)entries->next(entry); }),
        100);
  }
}

TEST(Descriptors_R48, ObjectsOfAnEngineNameTheWayRound) {
  ServedCluster cluster({.replicas = 1});
  expect_error(must(cluster.log(1).appender())->descriptor(), Code::unsupported, "forward");
  expect_error(must(cluster.log(1).subscribe(Position{0}))->descriptor(), Code::unsupported,
               "use a Client");
  EXPECT_TRUE(must(cluster.log(1).appender({.forward = true}))->descriptor());
}

TEST(Threads_R48, SecondThreadOnAnObjectIsRefusedAndHarmsNothing) {
  ServedCluster cluster({.replicas = 1});
  Log& log = cluster.connect();
  const auto appender = must(log.appender());
  std::atomic<size_t> appended{0}, refused{0};
  const auto append = [&] {
    for (const uint64_t end_ns = deadline_in(kPatienceNs);
         (appended < 200 || refused == 0) && !has_passed(end_ns); std::this_thread::yield()) {
      const Code code = appender->append(bytes_of("x")).code;
      ASSERT_THAT(code, testing::AnyOf(Code::ok, Code::busy));
      ++(code == Code::ok ? appended : refused);
    }
  };
  const auto other = std::async(std::launch::async, append);
  append();
  other.wait();
  EXPECT_GT(refused, 0U);
  EXPECT_EQ(cluster.payloads().size(), appended);
  EXPECT_THAT(appender->explain(Code::busy), HasSubstr("give each thread its own"));
}

}  // namespace
}  // namespace caisson::engine_test
