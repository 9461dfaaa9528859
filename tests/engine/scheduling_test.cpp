// SPDX-License-Identifier: BSD-3-Clause
// A busy real-time poller is never stopped by the kernel's limit for such threads.
#include "core/threads/scheduling.hpp"

#include <gtest/gtest.h>
#include <sched.h>
#include <sys/prctl.h>

#include <thread>

namespace caisson::engine {
namespace {

TEST(RealTimeShare, TheShareStaysBelowTheKernelsLimit) {
  EXPECT_EQ((threads::Throttling{950'000, 1'000'000}.share_permille()), 900u);
  EXPECT_EQ((threads::Throttling{10'000, 1'000'000}.share_permille()), 0u);
  EXPECT_EQ((threads::Throttling{-1, 1'000'000}.share_permille()), 1000u) << "there is no limit";
  EXPECT_EQ((threads::Throttling{1'000'000, 1'000'000}.share_permille()), 1000u);
}

TEST(RealTimeShare, ABusyThreadIsAnOrdinaryOneForATenthOfTheTime) {
  if (!threads::priority_allowed()) GTEST_SKIP() << "needs the right to a real-time priority";
  int policies[3] = {-1, -1, -1};
  int unlimited = -1;
  std::thread busy([&] {
    ASSERT_EQ(threads::set_priority(pthread_self(), 1), 0);
    threads::RealTimeShare none(1, {-1, 1'000'000});
    none.keep(1'000'000'000);
    unlimited = sched_getscheduler(0);
    threads::RealTimeShare share(1, {950'000, 1'000'000});
    share.keep(1'000'000'000);
    policies[0] = sched_getscheduler(0);
    share.keep(1'001'000'000);
    policies[1] = sched_getscheduler(0);
    share.keep(1'009'999'999);
    policies[2] = sched_getscheduler(0);
  });
  busy.join();
  EXPECT_EQ(unlimited, SCHED_FIFO);
  EXPECT_EQ(policies[0], SCHED_OTHER);
  EXPECT_EQ(policies[1], SCHED_FIFO);
  EXPECT_EQ(policies[2], SCHED_FIFO);
}

TEST(RealTimeShare, ThreadSleepsWithItsPriorityAndThenBeginsANewRound) {
  if (!threads::priority_allowed()) GTEST_SKIP() << "needs the right to a real-time priority";
  std::thread([] {
    ASSERT_EQ(threads::set_priority(pthread_self(), 1), 0);
    threads::RealTimeShare share(1, {950'000, 1'000'000});
    share.keep(1'000'000'000);
    ASSERT_EQ(sched_getscheduler(0), SCHED_OTHER);
    share.pause();
    EXPECT_EQ(sched_getscheduler(0), SCHED_FIFO);
    share.keep(2'000'000'000);
    EXPECT_EQ(sched_getscheduler(0), SCHED_FIFO);
    share.keep(2'009'000'000);
    EXPECT_EQ(sched_getscheduler(0), SCHED_OTHER);
  }).join();
}

TEST(RealTimeShare, WaitsEndOnTimeWhileTheThreadIsAnOrdinaryOne) {
  if (!threads::priority_allowed()) GTEST_SKIP() << "needs the right to a real-time priority";
  std::thread([] {
    threads::end_waits_on_time();
    ASSERT_EQ(threads::set_priority(pthread_self(), 1), 0);
    threads::RealTimeShare share(1, {950'000, 1'000'000});
    share.keep(1'000'000'000);
    ASSERT_EQ(sched_getscheduler(0), SCHED_OTHER);
    EXPECT_EQ(prctl(PR_GET_TIMERSLACK), 1);
  }).join();
}

}  // namespace
}  // namespace caisson::engine
