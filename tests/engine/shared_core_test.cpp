// SPDX-License-Identifier: BSD-3-Clause
// Pollers that share their core lend their turn to threads that wait for an append, and doze.
#include <signal.h>

#include <map>

#include "core/threads/scheduling.hpp"
#include "core/threads/turn_loan.hpp"
#include "tests/engine/pollers.hpp"

namespace caisson::engine_test {
namespace {

TEST(TurnLoan, PollerAndBorrowersNeverWorkAtOnce) {
  threads::TurnLoan loan;
  std::atomic<int> working{0};
  std::atomic<int> overlaps{0};
  std::atomic<int> turns{0};
  const auto work = [&] {
    if (++working != 1) ++overlaps;
    std::this_thread::yield();
    --working;
    ++turns;
  };
  const auto borrow = [&](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      if (!loan.borrow(work)) std::this_thread::yield();
    }
  };
  const std::jthread first(borrow), second(borrow);
  for (int round = 0; round < 200; ++round) {
    work();
    const int before = turns;
    loan.offer();
    while (turns < before + 2) std::this_thread::yield();
    loan.reclaim();
  }
  EXPECT_EQ(overlaps, 0);
  EXPECT_TRUE(loan.take_demand());
}

class SharedCore : public testing::Test {
 protected:
  void SetUp() override {
    if (why_not_one_machine() != nullptr) GTEST_SKIP() << "pollers of adapters lend no turn";
  }

  static Shape unpinned(Idle idle = Idle::adaptive, uint32_t priority = 0) {
    Shape shape;
    shape.ring_bytes = 64 << 20;
    shape.adjust = [idle, priority](EngineOptions& options) {
      options.poller_cores = {-1};
      options.idle = idle;
      options.poller_priority = priority;
    };
    return shape;
  }

  // The number of turns that are borrowed during a hundred appends.
  static uint64_t borrowed_by_appends(Led& led) {
    const uint64_t before = poller_count(led.cluster, led.leader, "borrowed_turns");
    for (int i = 0; i < 100; ++i) EXPECT_EQ(led.appender->append(bytes_of("x")).code, Code::ok);
    return poller_count(led.cluster, led.leader, "borrowed_turns") - before;
  }
};

TEST_F(SharedCore, ThreadThatWaitsForItsAppendRunsTheTurn) {
  Led led(unpinned());
  ASSERT_NE(led.appender, nullptr);
  EXPECT_TRUE(led.cluster.until([&] { return borrowed_by_appends(led) > 50; }));
}

TEST_F(SharedCore, RealTimePollerLendsNoTurn) {
#ifdef __SANITIZE_THREAD__
  GTEST_SKIP() << "with this sanitizer, three real-time pollers leave two cores too little time";
#endif
  if (!threads::priority_allowed()) GTEST_SKIP() << "needs the right to a real-time priority";
  Led led(unpinned(Idle::adaptive, 1));
  ASSERT_NE(led.appender, nullptr);
  EXPECT_EQ(borrowed_by_appends(led), 0u);
}

TEST_F(SharedCore, PollerThatNeverSleepsLendsNoTurn) {
  Led led(unpinned(Idle::yield));
  ASSERT_NE(led.appender, nullptr);
  EXPECT_EQ(borrowed_by_appends(led), 0u);
}

TEST_F(SharedCore, AppendsOfSeveralThreadsReachEveryReplicaOnceAndInOrder) {
  constexpr size_t kThreads = 4, kEach = 500;
  Led led(unpinned());
  ASSERT_NE(led.appender, nullptr);
  const auto write = [&](char name, Appender& appender) {
    for (size_t i = 0; i < kEach; ++i) {
      const std::string text = name + std::to_string(i);
      // Every other append is left to the poller, or to the next borrower.
      ASSERT_EQ(i % 2 == 0 ? appender.append_async(bytes_of(text), i)
                           : appender.append(bytes_of(text)).code,
                Code::ok);
    }
  };
  {
    std::vector<std::jthread> threads;
    for (size_t i = 0; i < kThreads; ++i) {
      threads.emplace_back([&, i] {
        if (const auto own = led.cluster.appender(led.leader))
          write(static_cast<char>('a' + i), *own);
      });
    }
  }
  for (int id = 1; id <= led.cluster.shape().replicas; ++id) {
    ASSERT_TRUE(
        led.cluster.until([&] { return led.cluster.contents(id).size() == kThreads * kEach; }));
    std::map<char, size_t> next;
    for (const std::string& text : led.cluster.contents(id))
      ASSERT_EQ(text.substr(1), std::to_string(next[text.front()]++)) << text;
  }
}

// Naps of 50 us would be up to 2,000 in this time, and dozes are 100.
TEST_F(SharedCore, PollersDozeWhileAThreadAppends) {
  if (!pollers_can_sleep())
    GTEST_SKIP() << "this kernel has no futex_waitv() or membarrier(): pollers nap";
  using namespace std::chrono_literals;
  Led led(unpinned());
  ASSERT_NE(led.appender, nullptr);
  for (const int id : {led.leader, led.leader % 3 + 1}) {
    EXPECT_TRUE(led.cluster.until([&] {
      const uint64_t before = poller_count(led.cluster, id, "naps");
      const auto end = std::chrono::steady_clock::now() + 100ms;
      while (std::chrono::steady_clock::now() < end) {
        EXPECT_EQ(led.appender->append(bytes_of("x")).code, Code::ok);
        std::this_thread::sleep_for(100us);
      }
      return poller_count(led.cluster, id, "naps") - before < 250;
    })) << id;
  }
}

// A doze lasts 1 ms, so fifty entries in a row would take at least 50 ms.
TEST_F(SharedCore, ThreadThatWaitsAtAFollowerDoesNotWaitForTheEndOfADoze) {
  using namespace std::chrono_literals;
  Led led(unpinned());
  ASSERT_NE(led.appender, nullptr);
  const Log& follower = led.cluster.log(led.leader % 3 + 1);
  EXPECT_TRUE(led.cluster.until(
      [&] {
        const auto begun = std::chrono::steady_clock::now();
        for (int i = 0; i < 50; ++i) {
          const Position position = led.appender->append(bytes_of("x")).position;
          EXPECT_EQ(follower.wait_for(position, kPatienceNs), Code::ok);
        }
        return std::chrono::steady_clock::now() - begun < 35ms;
      },
      30 * kSecondNs));
}

// The signal holds the appending thread for more than a tenth of a suspicious silence. That happens
// within a borrowed turn sooner or later.
TEST_F(SharedCore, PollerLendsNoMoreTurnsAfterABorrowerHasStoodStill) {
  Led led(unpinned());
  ASSERT_NE(led.appender, nullptr);
  struct sigaction hold {
  }, before{};
  hold.sa_handler = [](int) { usleep(70'000); };
  ASSERT_EQ(sigaction(SIGUSR1, &hold, &before), 0);
  std::atomic<uint64_t> appends{0};
  std::jthread writer([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      if (led.appender->append(bytes_of("x")).code == Code::ok && ++appends % 4096 == 0)
        (void)led.log().trim(led.log().trimmable());
    }
  });
  const auto borrowed_by_next_appends = [&] {
    const uint64_t from = poller_count(led.cluster, led.leader, "borrowed_turns");
    const uint64_t through = appends + 1000;
    EXPECT_TRUE(led.cluster.until([&] { return appends > through; }));
    return poller_count(led.cluster, led.leader, "borrowed_turns") - from;
  };
  EXPECT_TRUE(led.cluster.until(
      [&] {
        pthread_kill(writer.native_handle(), SIGUSR1);
        std::this_thread::sleep_for(std::chrono::milliseconds(100));
        return borrowed_by_next_appends() == 0;
      },
      30 * kSecondNs));
  EXPECT_TRUE(led.cluster.until([&] { return borrowed_by_next_appends() != 0; }));
  writer = {};
  sigaction(SIGUSR1, &before, nullptr);
}

}  // namespace
}  // namespace caisson::engine_test
