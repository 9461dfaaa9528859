// SPDX-License-Identifier: BSD-3-Clause
#include "base/crew.hpp"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <deque>
#include <filesystem>
#include <future>

#include "tests/support/waiting.hpp"

namespace caisson {
namespace {

using namespace std::chrono_literals;

ptrdiff_t threads_now() {
  return std::distance(std::filesystem::directory_iterator("/proc/self/task"), {});
}

TEST(Crew_R73, HungFlushesStopNoPollerAndTheirThreadsLeaveAgain) {
  Crew crew;
  ASSERT_TRUE(crew.start());
  const ptrdiff_t few = threads_now();
  std::atomic<int> beats{0}, begun{0};
  Crew::Task poller(crew, Crew::Kind::poller, [&](SocketEvents) {
    ++beats;
    return 1'000'000;
  });
  std::promise<void> disk;
  const auto answer = disk.get_future().share();
  std::deque<Crew::Task> flushes;
  poller.ring();
  for (int i = 1; i <= 20 && !HasFailure(); ++i) {  // more than run at a time on a sound disk
    flushes
        .emplace_back(crew, Crew::Kind::flush,
                      [&begun, answer](SocketEvents) {
                        ++begun;
                        answer.wait();
                        return Crew::kUntilRung;
                      })
        .ring();
    EXPECT_TRUE(test::eventually([&] { return begun == i; }));
    EXPECT_TRUE(test::eventually([&, before = beats.load()] { return beats > before + 1; }));
  }
  disk.set_value();
  EXPECT_TRUE(test::eventually([&] { return threads_now() == few; }));
}

TEST(Crew_R73, TaskRunsOnOneThreadAtATimeAndMissesNoRing) {
  Crew crew;
  ASSERT_TRUE(crew.start());
  std::atomic<int> rung{0}, seen{0}, inside{0};
  Crew::Task task(crew, Crew::Kind::quick, [&](SocketEvents) {
    EXPECT_EQ(++inside, 1);
    seen = rung.load();
    std::this_thread::yield();
    --inside;
    return Crew::kUntilRung;
  });
  const auto ring_often = [&] {
    for (int i = 0; i < 300; ++i) {
      const int own = ++rung;
      task.ring();
      ASSERT_TRUE(test::eventually([&] { return seen >= own; }));
    }
  };
  const std::jthread one(ring_often), two(ring_often), three(ring_often);
}

TEST(Crew_R73, SocketRingsItsTaskWithInputAndWithItsEnd) {
  Crew crew;
  ASSERT_TRUE(crew.start());
  std::array<int, 2> ends{};
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()), 0);
  std::atomic<uint64_t> input{0}, ended{0};
  Crew::Task task(crew, Crew::Kind::quick, [&](SocketEvents events) {
    ended |= events.ended;
    input |= events.input;
    return Crew::kUntilRung;
  });
  ASSERT_TRUE(task.watch(ends[0]));
  ASSERT_EQ(write(ends[1], "x", 1), 1);
  EXPECT_TRUE(test::eventually([&] { return input == SocketEvents::bit_of(ends[0]); }));
  EXPECT_EQ(ended, 0U);
  close(ends[1]);
  EXPECT_TRUE(test::eventually([&] { return ended == input; }));
  close(ends[0]);
}

}  // namespace
}  // namespace caisson
