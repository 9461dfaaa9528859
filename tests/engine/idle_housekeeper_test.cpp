// SPDX-License-Identifier: BSD-3-Clause
// The thread that looks after the files of an idle node sleeps, and still misses nothing (R60).
#include <sys/inotify.h>
#include <unistd.h>

#include <fstream>
#include <future>

#include "core/engine/reports/engine_housekeeper.hpp"
#include "tests/engine/pollers.hpp"

namespace caisson::engine_test {
namespace {

namespace fs = std::filesystem;
using engine::FileWatch;
using namespace std::chrono_literals;

constexpr const char* kNoWatch = "the kernel gives this user no more inotify instances";
bool can_watch() {
  const int fd = ::inotify_init1(IN_CLOEXEC);
  return fd >= 0 && ::close(fd) == 0;
}

class FileWatchTest : public testing::Test {
 protected:
  void SetUp() override {
    if (!can_watch()) GTEST_SKIP() << kNoWatch;
  }
  FileWatchTest() {
    fs::create_directories(directory_);
    std::ofstream(file_) << "bytes";
  }
  // True if `change` ends a sleep on `path`, which went on before it.
  static bool notices(const fs::path& path, const std::function<void()>& change) {
    const auto watch = FileWatch::open({path});
    if (watch == nullptr || watch->sleep(0ms)) return false;
    change();
    return watch->sleep(0ms);
  }

  const Cluster place_;
  const fs::path directory_ = place_.home(1);
  const fs::path file_ = directory_ / "file";
};

TEST_F(FileWatchTest, NoticesEveryChangeInADirectory) {
  EXPECT_TRUE(notices(directory_, [&] { fs::resize_file(file_, 1); }));
  EXPECT_TRUE(notices(directory_, [&] { fs::rename(file_, directory_ / "other"); }));
  EXPECT_TRUE(notices(directory_, [&] { fs::remove(directory_ / "other"); }));
  EXPECT_TRUE(notices(directory_, [&] { std::ofstream{file_}.close(); }));
  EXPECT_TRUE(notices(directory_, [&] { fs::rename(directory_, place_.home(2)); }));
  EXPECT_EQ(FileWatch::open({place_.home(2), directory_}), nullptr) << "a path is missing";
}

TEST_F(FileWatchTest, NoticesThatAnOpenFileBehindALinkIsDeleted) {
  const fs::path link = place_.home(2);
  fs::create_symlink(file_, link);
  const std::ifstream open(file_);
  EXPECT_TRUE(notices(link, [&] { fs::remove(file_); }));
}

// How many descriptors of this process watch files.
int watches() {
  int count = 0;
  std::error_code closed;
  for (const auto& fd : fs::directory_iterator("/proc/self/fd")) {
    count += fs::read_symlink(fd, closed) == "anon_inode:inotify" ? 1 : 0;
  }
  return count;
}

// A housekeeper whose only poller begins to sleep deeply once it is quiet.
class QuietHousekeeper_R60 : public FileWatchTest {
 protected:
  // Returns in how many looks in a row, up to `most`, the chore ran with so many `open` watches,
  // and less than a long sleep after the look before. Only the looks of a quiet housekeeper count.
  static int prompt_looks(const fs::path& directory, int open, int most) {
    const EngineOptions options;
    engine::EventRing ring;
    std::promise<int> result;
    auto keeper = engine::Housekeeper::start(options);
    if (!keeper) return -1;
    (*keeper)->watch(ring);
    (*keeper)->set_chore(
        [&, looks = 0, prompt = 0, last = Clock::now()]() mutable {
          const auto pause = Clock::now() - std::exchange(last, Clock::now());
          if (++looks == kLooksUntilQuiet) ring.producer_sleeps = true;
          if (looks <= kLooksUntilQuiet || prompt < 0) return;
          if (pause < 900ms && watches() == open && ++prompt < most) return;
          result.set_value(std::exchange(prompt, -1));
        },
        [&] { return std::vector{directory.string()}; });
    return result.get_future().get();
  }

 private:
  using Clock = std::chrono::steady_clock;
  static constexpr int kLooksUntilQuiet = 50;
};

// A file that was deleted just before the watch began is recreated after half a second.
TEST_F(QuietHousekeeper_R60, GoesOnLookingForAWhileAfterItsWatchHasBegun) {
  EXPECT_EQ(prompt_looks(directory_, 1, 6), 6);
}

TEST_F(QuietHousekeeper_R60, GoesOnLookingIfItGetsNoWatch) {
  EXPECT_EQ(prompt_looks(directory_ / "missing", 0, 12), 12);
}

// How often the threads that look after files have slept.
uint64_t sleeps_of_housekeepers() {
  constexpr std::string_view kCount = "\nvoluntary_ctxt_switches:";
  uint64_t sum = 0;
  for (const auto& task : fs::directory_iterator("/proc/self/task")) {
    std::string status;
    std::getline(std::ifstream(task.path() / "status"), status, '\0');
    if (!status.starts_with("Name:\tcaisson-house")) continue;
    sum += std::stoull(status.substr(status.find(kCount) + kCount.size()));
  }
  return sum;
}

class IdleHousekeeper_R60 : public SleepingPollers {
 protected:
  void SetUp() override {
    if (!can_watch()) GTEST_SKIP() << kNoWatch;
    SleepingPollers::SetUp();
  }
  // True if `stir` ends the watch of every node, twice in a row. Each stir comes just after the
  // first long sleeps have begun, so that housekeepers which miss it look only much later.
  static bool wakes_for(Led& led, const std::function<void()>& stir) {
    int in_a_row = 0;
    return led.cluster.until(
        [&] {
          if (watches() != 3) return false;
          std::this_thread::sleep_for(1s);
          stir();
          in_a_row =
              led.cluster.until([] { return watches() == 0; }, kSecondNs / 4) ? in_a_row + 1 : 0;
          return in_a_row == 2;
        },
        30 * kSecondNs);
  }
};

TEST_F(IdleHousekeeper_R60, LooksOnceASecond) {
  Led led;
  ASSERT_NE(led.appender, nullptr);
  EXPECT_TRUE(led.cluster.until([&] {
    const uint64_t before = sleeps_of_housekeepers();
    std::this_thread::sleep_for(1s);
    const uint64_t looks = sleeps_of_housekeepers() - before;
    return looks > 0 && looks < 10;
  }));
}

TEST_F(IdleHousekeeper_R60, WakesWhenAFileChanges) {
  Led led;
  ASSERT_NE(led.appender, nullptr);
  EXPECT_TRUE(wakes_for(led, [&] { std::ofstream(led.cluster.home(1) + "/note") << "x"; }));
}

TEST_F(IdleHousekeeper_R60, WakesWhenItsPollerDoes) {
  Led led;
  ASSERT_NE(led.appender, nullptr);
  EXPECT_TRUE(wakes_for(led, [&] { (void)led.appender->append(bytes_of("news")); }));
}

}  // namespace
}  // namespace caisson::engine_test
