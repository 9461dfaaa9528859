// SPDX-License-Identifier: BSD-3-Clause
// Nodes that have nothing to do sleep, and are there at once when there is (R60).
#include <sys/resource.h>

#include <future>

#include "core/threads/waiting.hpp"
#include "tests/engine/engine_cluster.hpp"
#include "tests/engine/pollers.hpp"

namespace caisson::engine_test {
namespace {

uint64_t naps(Cluster& cluster) {
  uint64_t sum = 0;
  for (int id = 1; id <= cluster.shape().replicas; ++id) sum += poller_count(cluster, id, "naps");
  return sum;
}

// How often the calling thread has slept.
long sleeps() {
  rusage usage{};
  getrusage(RUSAGE_THREAD, &usage);
  return usage.ru_nvcsw;
}

using Idle_R60 = SleepingPollers;

// A machine that is busy with something else may take a while; afterwards each poller looks at most
// a hundred times a second.
bool falls_asleep(Cluster& cluster) {
  return cluster.until([&] {
    const uint64_t before = naps(cluster);
    std::this_thread::sleep_for(std::chrono::milliseconds(500));
    return naps(cluster) - before < uint64_t{3} * 75;
  });
}

TEST_F(Idle_R60, PollersLookAHundredTimesASecondAndNotTwentyThousandTimes) {
  Led led;
  ASSERT_NE(led.appender, nullptr);
  ASSERT_EQ(led.appender->append(bytes_of("before the pause")).code, Code::ok);
  EXPECT_TRUE(falls_asleep(led.cluster));
  EXPECT_EQ(led.appender->append(bytes_of("after it")).code, Code::ok);
  for (int id = 1; id <= led.cluster.shape().replicas; ++id) {
    EXPECT_TRUE(led.cluster.until([&] { return led.cluster.contents(id).size() == 2; })) << id;
  }
}

TEST_F(Idle_R60, ThreadThatWaitsForAnEntrySleeps) {
  Led led;
  ASSERT_NE(led.appender, nullptr);
  const Position next = led.appender->append(bytes_of("before the pause")).position + 1;
  EXPECT_TRUE(led.cluster.until([&] {
    const auto before = sleeps();
    return led.log().wait_for(next, 500'000'000) == Code::timed_out && sleeps() - before < 50;
  }));
}

// A thread that is not woken looks again only after 50 ms. A busy machine may need many attempts.
TEST_F(Idle_R60, AppendWakesAThreadThatWaitsForIt) {
  using namespace std::chrono_literals;
  Led led;
  ASSERT_NE(led.appender, nullptr);
  Position last = led.appender->append(bytes_of("before the pause")).position;
  int woken_in_a_row = 0;
  EXPECT_TRUE(led.cluster.until(
      [&] {
        std::this_thread::sleep_for(100ms);  // the poller falls asleep
        auto waited = std::async(std::launch::async, [&led, last] {
          const auto begun = std::chrono::steady_clock::now();
          return led.log().wait_for(last + 1, 1'000'000'000) == Code::ok &&
                 std::chrono::steady_clock::now() - begun < 45ms;
        });
        std::this_thread::sleep_for(10ms);
        last = led.appender->append(bytes_of("news")).position;
        woken_in_a_row = waited.get() ? woken_in_a_row + 1 : 0;
        return woken_in_a_row == 3;
      },
      30 * kSecondNs));
}

TEST_F(Idle_R60, StreamThatAwaitsTheLeadLetsItsPollerSleep) {
  Led led;
  ASSERT_NE(led.appender, nullptr);
  const int successor = led.leader % 3 + 1;
  AppenderOptions options;
  options.await_leadership = true;
  options.timeout_ns = 120'000'000'000;
  auto opened =
      std::async(std::launch::async, [&] { return led.cluster.log(successor).appender(options); });
  EXPECT_TRUE(falls_asleep(led.cluster));
  EXPECT_TRUE(led.cluster.until([&] {
    (void)led.log().hand_over(ReplicaId{static_cast<uint8_t>(successor)}, 1'000'000'000);
    return led.cluster.log(successor).leadership().is_self;
  }));
  const auto appender = opened.get();
  ASSERT_TRUE(appender) << appender.error().message;
  EXPECT_EQ((*appender)->append(bytes_of("after the pause")).code, Code::ok);
}

TEST_F(Idle_R60, ThreadThatAwaitsTheLeadSleepsWhileAnotherReplicaAppends) {
  Led led;
  ASSERT_NE(led.appender, nullptr);
  auto slept = std::async(std::launch::async, [&] {
    const long before = sleeps();
    const auto opened = led.cluster.log(led.leader % 3 + 1)
                            .appender({.await_leadership = true, .timeout_ns = kSecondNs / 2});
    EXPECT_EQ(opened ? Code::ok : opened.error().code, Code::timed_out);
    return sleeps() - before;
  });
  while (slept.wait_for(std::chrono::microseconds(200)) != std::future_status::ready) {
    ASSERT_EQ(led.appender->append(bytes_of("news")).code, Code::ok);
  }
  EXPECT_LT(slept.get(), 50);
}

TEST(WaitingRoom_R60, NoSleepBeginsAfterNewsAndAnotherSilence) {
  threads::WaitingRoom room;
  room.fall_silent();
  const uint32_t state = room.state();
  room.wake_all();
  room.fall_silent();
  const uint64_t before = threads::FastClock::instance().now_ns();
  room.sleep(state, 20 * kSecondNs);
  EXPECT_LT(threads::FastClock::instance().now_ns() - before, 10 * kSecondNs);
}

// The poller falls silent again right after each piece of news, so a lost wake-up would last.
TEST(WaitingRoom_R60, NoNewsIsSleptThrough) {
  constexpr uint32_t kNews = 20'000;
  constexpr uint64_t kLostNs = 10'000'000'000;
  threads::WaitingRoom room;
  std::atomic<uint32_t> news{0};
  std::atomic<uint32_t> seen{0};
  std::thread poller([&] {
    for (uint32_t round = 1; round <= kNews; ++round) {
      news.store(round, std::memory_order_release);
      room.wake_all();
      room.fall_silent();
      while (seen.load() < round) threads::give_way();
    }
  });
  const threads::FastClock& clock = threads::FastClock::instance();
  for (bool lost = false; !lost;) {
    const uint32_t state = room.state();
    seen = news.load(std::memory_order_acquire);
    if (seen == kNews) break;
    const uint64_t before = clock.now_ns();
    room.sleep(state, 2 * kLostNs);
    lost = clock.now_ns() - before > kLostNs;
  }
  EXPECT_EQ(seen.exchange(kNews), kNews);
  poller.join();
}

}  // namespace
}  // namespace caisson::engine_test
