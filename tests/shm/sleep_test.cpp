// SPDX-License-Identifier: BSD-3-Clause
// Pollers that sleep until there is news: nothing that was stored for them is slept through, and
// the kernel itself wakes them when a peer dies.
#include <gtest/gtest.h>
#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <random>
#include <thread>

#include "pmem/persist.hpp"
#include "tests/shm/endpoints.hpp"
#include "tests/support/forbid_call.hpp"
#include "transport/shm/asymmetric_fence.hpp"
#include "transport/shm/shm_heartbeats.hpp"
#include "transport/shm/shm_postbox.hpp"

namespace caisson::transport::shm {
namespace {

using namespace testing;  // NOLINT

// False: nobody has woken it in ten seconds.
bool woken(const WakeWord& word) {
  const timespec patience{10, 0};
  return ::syscall(SYS_futex, word.at, FUTEX_WAIT, word.value, &patience, nullptr, 0) == 0 ||
         errno != ETIMEDOUT;
}

// So that two threads meet at every moment of what they do.
void dawdle(std::minstd_rand& dice) {
  for (auto pause = dice() % 1024; pause > 0; --pause) pmem::light_fence();
}

struct Pair {
  Pair() {
    if (sleeper) (void)(*sleeper)->connect();
  }
  PostboxOptions node(ReplicaId self, ReplicaId peer) const {
    const auto path = [&](ReplicaId id) {
      return directory / ("post-" + std::to_string(id.value)).c_str();
    };
    return {self, path(self), {{peer, path(peer)}}};
  }
  Scratch directory;
  Result<std::unique_ptr<ShmPostbox>> sleeper = ShmPostbox::open(node(kA, kB));
  Result<std::unique_ptr<ShmPostbox>> waker = ShmPostbox::open(node(kB, kA));
};

TEST(Sleep, NothingIsSleptThrough) {
  if (!heavy_half_available()) GTEST_SKIP() << "this kernel has no membarrier()";
  ASSERT_TRUE(register_light_half());
  Pair pair;
  ASSERT_TRUE(pair.sleeper && pair.waker);
  constexpr uint32_t kRounds = 200'000;
  struct alignas(kCacheLineBytes) Apart {
    std::atomic<uint32_t> word{0};
  };
  std::array<Apart, 32> payload;  // fills the store buffer, as an entry does: `news` leaves it late
  Apart news;
  std::atomic<uint32_t> seen{0};
  std::atomic<bool> missed{false};
  std::thread sleeper([&] {
    std::minstd_rand dice(1);
    for (uint32_t got = 0; got != kRounds && !missed;) {
      dawdle(dice);
      const auto wake_word = (*pair.sleeper)->announce_sleep(0, WokenBy::any_news);
      if (wake_word && news.word.load(std::memory_order_relaxed) == got && !woken(*wake_word))
        missed = true;
      (*pair.sleeper)->end_sleep(0);
      got = news.word.load(std::memory_order_acquire);
      for (Apart& line : payload) line.word.store(0, std::memory_order_relaxed);
      seen.store(got, std::memory_order_release);
    }
  });
  std::minstd_rand dice(2);
  for (uint32_t round = 1; round <= kRounds && !missed; ++round) {
    dawdle(dice);
    for (Apart& line : payload) line.word.store(round, std::memory_order_relaxed);
    news.word.store(round, std::memory_order_release);
    pmem::light_fence();
    (*pair.waker)->wake(kA, Postbox::News::entries);
    while (seen.load(std::memory_order_acquire) != round && !missed) _mm_pause();
  }
  sleeper.join();
  EXPECT_FALSE(missed);
}

// Not every processor shows the race above.
TEST(Sleep, NothingSleepsWithoutItsFence) {
  if (!heavy_half_available()) GTEST_SKIP() << "this kernel has no membarrier()";
  Pair pair;
  ASSERT_TRUE(pair.sleeper && pair.waker);
  std::thread([&] {
    ASSERT_TRUE(test::forbid_call(SYS_membarrier));
    EXPECT_FALSE((*pair.sleeper)->announce_sleep(0, WokenBy::any_news));
    EXPECT_FALSE((*pair.sleeper)->sleep_announced(0));
  }).join();
}

TEST(Sleep, AMessageEndsIt) {
  if (!heavy_half_available()) GTEST_SKIP() << "this kernel has no membarrier()";
  Pair pair;
  ASSERT_TRUE(pair.sleeper && pair.waker);
  const auto wake_word = (*pair.sleeper)->announce_sleep(5, WokenBy::any_news);
  ASSERT_TRUE(wake_word);
  EXPECT_TRUE((*pair.sleeper)->sleep_announced(5));
  std::thread sender([&] { EXPECT_EQ((*pair.waker)->post(kA, bytes_of("news")), Code::ok); });
  EXPECT_TRUE(woken(*wake_word));
  sender.join();
  EXPECT_FALSE((*pair.sleeper)->sleep_announced(5)) << "it has to announce its sleep again";
}

TEST(Sleep, DozeOutlastsNewEntriesAndEndsWithOtherNews) {
  if (!heavy_half_available()) GTEST_SKIP() << "this kernel has no membarrier()";
  Pair pair;
  ASSERT_TRUE(pair.sleeper && pair.waker);
  auto wake_word = (*pair.sleeper)->announce_sleep(0, WokenBy::urgent_news);
  ASSERT_TRUE(wake_word);
  (*pair.waker)->wake(kA, Postbox::News::entries);
  EXPECT_TRUE((*pair.sleeper)->sleep_announced(0));
  (*pair.waker)->wake(kA, Postbox::News::urgent);
  EXPECT_TRUE(woken(*wake_word));
  EXPECT_FALSE((*pair.sleeper)->sleep_announced(0));

  wake_word = (*pair.sleeper)->announce_sleep(0, WokenBy::urgent_news);
  ASSERT_TRUE(wake_word);
  EXPECT_EQ((*pair.waker)->post(kA, bytes_of("news")), Code::ok);
  EXPECT_TRUE(woken(*wake_word));
}

TEST(Sleep, ThePeersDeathEndsIt) {
  Scratch directory;
  const auto path = [&](int id) { return directory / ("beat-" + std::to_string(id)).c_str(); };
  auto mine = ShmHeartbeats::open({path(1), {{kB, path(2)}}});
  ASSERT_TRUE(mine) << mine.error().message;
  const pid_t peer = spawn([&] {
    auto theirs = ShmHeartbeats::open({path(2), {{kA, path(1)}}});
    if (!theirs) return 1;
    (*theirs)->beat();
    for (;;) ::pause();
  });
  for (int looks = 0; looks < 10'000 && !(*mine)->death_notice(kB); ++looks) {
    ::usleep(1000);
    (void)(*mine)->connect();
  }
  EXPECT_FALSE((*mine)->death_notice({}));
  const auto before = (*mine)->death_notice(kB);
  ASSERT_TRUE(before);
  std::thread killer([&] {
    ::usleep(20'000);  // the other sleeps by then
    ::kill(peer, SIGKILL);
  });
  EXPECT_TRUE(woken(*before));
  killer.join();
  exit_status(peer);
  EXPECT_TRUE((*mine)->read(kB).dead);
  const auto after = (*mine)->death_notice(kB);
  ASSERT_TRUE(after);
  EXPECT_TRUE(woken(*after)) << "a death since the sleeper's last look ends its sleep, too";
}

}  // namespace
}  // namespace caisson::transport::shm
