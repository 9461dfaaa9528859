// SPDX-License-Identifier: BSD-3-Clause
// The flushes of a log on a disk, the readers and the lock of its archive, and its memory.
#include <fcntl.h>

#include <fstream>
#include <future>

#include "base/files.hpp"
#include "core/engine/archive/archive_lock.hpp"
#include "core/engine/files/engine_directory.hpp"
#include "core/engine/files/memory_limit.hpp"
#include "tests/disks/kernel.hpp"

namespace caisson::engine_test {
namespace {

Shape alone_on_a_disk() {
  Shape shape = on_disks(1);
  shape.replicas = 1;
  return shape;
}

TEST(Flushes_R61, NoAppendIsAcknowledgedWithoutOne) {
  const Led led(alone_on_a_disk());
  for (int i = 0; i < 50; ++i) {
    const uint64_t before = g_kernel.region_flushes;
    ASSERT_EQ(led.appender->append(bytes_of("entry")).code, Code::ok);
    ASSERT_GT(g_kernel.region_flushes, before);
  }
}

// No flush begins while the scrub's read hangs.
TEST(Flushes_R61, DiskThatHangsInAReadIsNamed) {
  Led led(alone_on_a_disk());
  const auto status = [&] { return must(led.cluster.log(1).status()); };
  ASSERT_EQ(led.appender->append(bytes_of("entry")).code, Code::ok);
  ASSERT_TRUE(led.cluster.until([] {
    const uint64_t before = g_kernel.region_flushes;
    std::this_thread::sleep_for(std::chrono::seconds(1));
    return g_kernel.region_flushes == before;
  }));
  {
    const HungFiles files(led.cluster.home(1) + "/logs/main/region");
    ASSERT_TRUE(led.cluster.until(HungFiles::hold_a_call, 20 * kSecondNs));
    EXPECT_TRUE(led.cluster.until([&] { return status().disk_fault.starts_with("its disk hangs"); },
                                  10 * kSecondNs));
  }
  EXPECT_TRUE(led.cluster.until([&] { return status().disk_fault.empty(); }));
  EXPECT_EQ(led.appender->append(bytes_of("entry")).code, Code::ok);
}

TEST(Flushes_R61, WindowOfAStreamSharesOne) {
  Shape shape = on_disks(1);
  shape.ring_bytes = 64 << 20;
  g_kernel.flush_us = 4'000;
  Led led(shape);
  constexpr uint64_t kWindows = 10, kEntries = 512;
  // On a busy machine, the appender may often be late.
  EXPECT_TRUE(led.cluster.until([&] {
    const uint64_t before = g_kernel.region_flushes;
    for (uint64_t window = 0; window < kWindows; ++window) {
      for (uint64_t i = 0; i < kEntries; ++i)
        EXPECT_EQ(led.appender->append_async(bytes_of("entry"), i), Code::ok);
      await_completions(*led.appender, kEntries);
    }
    return g_kernel.region_flushes - before <= 4 * kWindows;
  }));
}

TEST(Flushes_R61, StatusSaysThatTheyPassThePageCache) {
  for (const bool refused : {true, false}) {
    g_kernel.refuses_direct = refused;
    EXPECT_EQ(must(Led(alone_on_a_disk()).log().status()).page_cache, refused);
  }
}

TEST(Flushes_R61, StartWritesTheBlocksThatASparseCopyLacks) {
  Cluster cluster(alone_on_a_disk());
  cluster.create_all();
  const Descriptor file(engine::region_path(cluster.home(1), "main"), O_RDWR);
  const off_t end = lseek(file.fd(), 0, SEEK_END), hole = end - (256 << 10);
  ASSERT_EQ(fallocate(file.fd(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, hole, end - hole), 0);
  cluster.open(1);
  cluster.close(1);
  // An unwritten extent counts as a hole, unless its pages are cached.
  ASSERT_EQ(posix_fadvise(file.fd(), 0, 0, POSIX_FADV_DONTNEED), 0);
  EXPECT_EQ(lseek(file.fd(), hole, SEEK_HOLE), end);
}

TEST(OldEntries_R53, ReaderAtAHungArchiveDelaysNoOtherClient) {
  ServedCluster cluster(alone_on_a_disk());
  Log &slow = cluster.connect(), &quick = cluster.connect("bob");
  const auto appender = must(quick.appender());
  const std::string entry(32 << 10, 'x');
  const Position oldest = appender->append(bytes_of(entry)).position;
  Position newest;
  for (int i = 0; i < 64; ++i) newest = appender->append(bytes_of(entry)).position;
  // No further trim takes the newest entry out of the ring.
  ASSERT_TRUE(cluster.until([&] { return must(cluster.log(1).status()).room_bytes > 400 << 10; }));
  std::vector<std::byte> old_bytes, new_bytes;
  std::future<Code> old_read, new_read;
  {
    const HungFiles files(cluster.options(1).logs[0].archive);
    newest = appender->append(bytes_of("new")).position;
    old_read = std::async([&] { return slow.read(oldest, old_bytes); });
    EXPECT_EQ(old_read.wait_for(std::chrono::milliseconds(300)), std::future_status::timeout);
    new_read = std::async([&] { return quick.read(newest, new_bytes); });
    EXPECT_EQ(new_read.wait_for(std::chrono::seconds(10)), std::future_status::ready);
  }
  EXPECT_EQ(new_read.get(), Code::ok);
  EXPECT_EQ(old_read.get(), Code::ok);
  EXPECT_EQ(text_of(old_bytes), entry);
}

TEST(OldEntries_R53, TwoReplicasOfOneProcessShareNoArchive) {
  Led led(alone_on_a_disk());
  const std::string by_another_name = led.cluster.options(1).logs[0].archive + "/.";
  expect_error(engine::ArchiveLock().take(by_another_name), Code::busy, "a directory of its own");
  led.appender.reset();
  led.cluster.close(1);
  EXPECT_TRUE(engine::ArchiveLock().take(by_another_name));
}

TEST(OldEntries_R53, ArchiveThatIsMadeAnewIsLockedAgain) {
  Led led(alone_on_a_disk());
  const std::string archive = led.cluster.options(1).logs[0].archive;
  std::filesystem::rename(archive, archive + "-gone");
  std::filesystem::remove_all(archive + "-gone");
  ASSERT_EQ(led.appender->append(bytes_of("entry")).code, Code::ok);
  ASSERT_TRUE(led.cluster.until([&] { return std::filesystem::exists(archive + "/lock"); }));
  expect_error(engine::ArchiveLock().take(archive), Code::busy, "a directory of its own");
}

TEST(Rings_R61, HaveToFitIntoTheControlGroup) {
  const Cluster cluster(on_disks(3));
  const auto put = [&](const std::string& name, const std::string& text) {
    const std::filesystem::path path = cluster.directory() + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text << "\n";
  };
  const auto fit = [&] {
    return engine::expect_rings_to_fit(cluster.options(1), cluster.directory());
  };
  EXPECT_TRUE(fit());
  put("/proc/self/cgroup", "0::/pod/node");
  put("/sys/fs/cgroup/pod/node/memory.max", "max");
  put("/sys/fs/cgroup/pod/memory.max", "4194304");
  EXPECT_TRUE(fit());
  put("/sys/fs/cgroup/pod/memory.max", "2097152");
  expect_error(fit(), Code::no_space, "pod/memory.max");
  put("/proc/self/cgroup", "4:memory:/docker/1\n0::/");
  EXPECT_TRUE(fit());
  put("/sys/fs/cgroup/memory/memory.limit_in_bytes", "2097152");
  expect_error(fit(), Code::no_space, "more memory");
}

}  // namespace
}  // namespace caisson::engine_test
