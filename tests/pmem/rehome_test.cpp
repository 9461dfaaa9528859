// SPDX-License-Identifier: BSD-3-Clause
// Re-homing (P5): what a writer that cannot be stopped still stores must not show in the ring.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstring>
#include <thread>
#include <vector>

#include "pmem/file_region.hpp"
#include "pmem/peer_mapping.hpp"
#include "tests/pmem/scratch.hpp"

namespace caisson::pmem {
namespace {

using test::Scratch;
using testing::exit_status;
using testing::kEmulated;
using testing::small_region;
using testing::spawn;

constexpr uint64_t kSegment = kSegmentBytesMin;

// A process that stores into one segment of somebody else's ring for ever.
class Zombie {
 public:
  Zombie(const std::string& path, uint32_t segment) {
    int pipe[2];
    if (::pipe(pipe) != 0) ::abort();
    child_ = spawn([&] {
      auto peer = PeerMapping::open(path, Persistence::emulated);
      if (!peer) return 1;
      auto* words = reinterpret_cast<uint64_t*>((*peer)->ring_data() + segment * kSegment);
      const ProcessIdentity self = this_process();
      for (uint64_t round = 1;; ++round) {
        for (size_t i = 0; i < kSegment / 8; ++i) {
          std::atomic_ref(words[i]).store(round, std::memory_order_relaxed);
        }
        if (round == 1 && ::write(pipe[1], &self, sizeof self) != sizeof self) return 2;
      }
    });
    if (::read(pipe[0], &identity_, sizeof identity_) != sizeof identity_) ::abort();
    ::close(pipe[0]);
    ::close(pipe[1]);
  }
  ~Zombie() { kill(); }
  void kill() {
    if (child_ == 0) return;
    ::kill(child_, SIGKILL);
    exit_status(child_);
    child_ = 0;
  }
  const ProcessIdentity& identity() const { return identity_; }

 private:
  pid_t child_ = 0;
  ProcessIdentity identity_;
};

std::vector<std::byte> segment_bytes(const FileRegion& region, uint32_t segment) {
  const std::byte* begin = region.ring_data() + segment * kSegment;
  return {begin, begin + kSegment};
}

bool changes_within(const FileRegion& region, uint32_t segment, std::chrono::milliseconds time) {
  const auto before = segment_bytes(region, segment);
  const auto until = std::chrono::steady_clock::now() + time;
  do {
    if (std::memcmp(region.ring_data() + segment * kSegment, before.data(), kSegment) != 0) {
      return true;
    }
  } while (std::chrono::steady_clock::now() < until);
  return false;
}

TEST(Rehome, RevokedWriterStoresIntoAnOrphanedSegment) {
  Scratch directory;
  auto region = *FileRegion::create(directory / "log", small_region());
  region->store_ring(Offset{0}, "left", 4);
  EXPECT_EQ(region->persist_ring(Offset{0}, 4), Code::ok);
  Zombie zombie(region->path(), 3);
  ASSERT_TRUE(changes_within(*region, 3, std::chrono::milliseconds(500)));
  const std::byte* address = region->ring_data();
  const uint32_t segments[] = {3};
  ASSERT_EQ(region->rehome(segments, {&zombie.identity(), 1}), Code::ok);
  EXPECT_EQ(region->ring_data(), address);
  EXPECT_FALSE(changes_within(*region, 3, std::chrono::milliseconds(100)));
  const uint64_t ring = region->geometry().ring_bytes;
  EXPECT_EQ(std::memcmp(region->ring_data() + 3 * kSegment,
                        region->ring_data() + ring + 3 * kSegment, kSegment),
            0);
  EXPECT_EQ(std::memcmp(region->ring_data(), "left", 4), 0) << "other segments stay";
}

TEST(Rehome, TheOrphanIsReusedOnlyWhenItsWriterIsDead) {
  Scratch directory;
  auto region = *FileRegion::create(directory / "log", small_region());
  Zombie zombie(region->path(), 2);
  const uint32_t orphan = region->manifest().slot_of_segment[2];
  const uint32_t segments[] = {2};
  for (int round = 0; round < 12; ++round) {
    ASSERT_EQ(region->rehome(segments, {&zombie.identity(), 1}), Code::ok);
    ASSERT_EQ(region->maintain(), Code::ok);
    ASSERT_NE(region->manifest().slot_of_segment[2], orphan);
    ASSERT_FALSE(changes_within(*region, 2, std::chrono::milliseconds(2)));
  }
  EXPECT_EQ(region->manifest().tainted.size(), 12u);
  zombie.kill();
  ASSERT_EQ(region->maintain(), Code::ok);
  EXPECT_TRUE(region->manifest().tainted.empty());
}

TEST(Rehome, ADrainedWriterGivesItsOrphansBackAnUndrainedOneDoesNot) {
  Scratch directory;
  auto region = *FileRegion::create(directory / "log", small_region());
  const ProcessIdentity writer = this_process();
  const uint32_t segments[] = {1};
  ASSERT_EQ(region->rehome(segments, {&writer, 1}), Code::ok);
  Drained drained{writer, region->manifest_generation() - 1};
  ASSERT_EQ(region->maintain({&drained, 1}), Code::ok);
  EXPECT_EQ(region->manifest().tainted.size(), 1u);
  drained.manifest_generation = region->manifest_generation();
  ASSERT_EQ(region->maintain({&drained, 1}), Code::ok);
  EXPECT_TRUE(region->manifest().tainted.empty());
}

TEST(Rehome, AnUnknownWriterIsNeverTakenForDead) {
  Scratch directory;
  auto region = *FileRegion::create(directory / "log", small_region());
  const uint32_t segments[] = {1};
  ASSERT_EQ(region->rehome(segments, {}), Code::ok);
  ASSERT_EQ(region->maintain(), Code::ok);
  EXPECT_EQ(region->manifest().tainted.size(), 1u);
}

TEST(Rehome, SurvivesReopening) {
  Scratch directory;
  const std::string path = directory / "log";
  std::vector<uint32_t> map;
  {
    auto region = *FileRegion::create(path, small_region());
    region->store_ring(Offset{5 * kSegment}, "moved", 5);
    const uint32_t segments[] = {5, 0, 15};
    const ProcessIdentity writer = this_process();
    ASSERT_EQ(region->rehome(segments, {&writer, 1}), Code::ok);
    map = region->manifest().slot_of_segment;
    EXPECT_NE(map[5], 5u);
  }
  auto region = *FileRegion::open(path, kEmulated);
  EXPECT_EQ(region->manifest().slot_of_segment, map);
  EXPECT_EQ(std::memcmp(region->ring_data() + 5 * kSegment, "moved", 5), 0);
  EXPECT_EQ(
      std::memcmp(region->ring_data() + region->geometry().ring_bytes + 5 * kSegment, "moved", 5),
      0);
}

TEST(Rehome, GrowsTheFileWhenSparesRunOut) {
  Scratch directory;
  auto options = small_region();
  options.spare_slots = 0;
  auto region = *FileRegion::create(directory / "log", options);
  const auto before = std::filesystem::file_size(region->path());
  std::vector<uint32_t> all(16);
  for (uint32_t i = 0; i < all.size(); ++i) all[i] = i;
  const ProcessIdentity writer = this_process();
  ASSERT_EQ(region->rehome(all, {&writer, 1}), Code::ok);
  EXPECT_EQ(std::filesystem::file_size(region->path()), before + 16 * kSegment);
}

TEST(Rehome, WithoutSpaceNothingMoves) {
  Scratch directory;
  const std::string path = directory / "log";
  { ASSERT_TRUE(FileRegion::create(path, small_region())); }
  const pid_t child = spawn([&] {
    auto region = *FileRegion::open(path, kEmulated, 0);
    const auto map = region->manifest().slot_of_segment;
    const rlimit limit{1024, 1024};
    if (::setrlimit(RLIMIT_FSIZE, &limit) != 0) return 10;
    std::vector<uint32_t> all(16);
    for (uint32_t i = 0; i < all.size(); ++i) all[i] = i;
    if (region->rehome(all, {}) != Code::no_space) return 11;
    return region->manifest().slot_of_segment == map ? 0 : 12;
  });
  EXPECT_EQ(exit_status(child), 0);
}

TEST(Rehome, APeerFollowsOnlyWhenItRefreshes) {
  Scratch directory;
  auto region = *FileRegion::create(directory / "log", small_region());
  auto peer = *PeerMapping::open(region->path(), Persistence::emulated);
  ASSERT_EQ(peer->warm(), Code::ok);
  const uint32_t segments[] = {4, 5};
  ASSERT_EQ(region->rehome(segments, {}), Code::ok);
  region->store_ring(Offset{4 * kSegment}, "after", 5);
  EXPECT_EQ(region->persist_ring(Offset{4 * kSegment}, 5), Code::ok);
  EXPECT_NE(std::memcmp(peer->ring_data() + 4 * kSegment, "after", 5), 0);
  EXPECT_NE(peer->owner_generation(), peer->manifest_generation());
  ASSERT_EQ(peer->refresh(), Code::ok);
  EXPECT_EQ(peer->manifest_generation(), region->manifest_generation());
  for (const uint64_t mirror : {uint64_t{0}, region->geometry().ring_bytes}) {
    EXPECT_EQ(std::memcmp(peer->ring_data() + mirror + 4 * kSegment, "after", 5), 0);
  }
  std::memcpy(peer->ring_data() + 5 * kSegment, "back", 4);
  EXPECT_EQ(std::memcmp(region->ring_data() + 5 * kSegment, "back", 4), 0);
}

TEST(Rehome, AReaderOfTheOwningProcessNeverMeetsAHole) {
  Scratch directory;
  auto region = *FileRegion::create(directory / "log", small_region());
  std::memset(region->ring_data(), 1, region->geometry().ring_bytes);
  std::atomic<bool> stop{false};
  std::atomic<uint64_t> wrong{0};
  std::thread reader([&] {
    const auto* words = reinterpret_cast<uint64_t*>(region->ring_data() + 7 * kSegment);
    while (!stop.load()) {
      for (size_t i = 0; i < kSegment / 8; i += 64) {
        if (std::atomic_ref(const_cast<uint64_t&>(words[i])).load() != 0x0101010101010101) ++wrong;
      }
    }
  });
  const ProcessIdentity writer = this_process();
  const uint32_t segments[] = {7};
  for (int round = 0; round < 300; ++round) {
    ASSERT_EQ(region->rehome(segments, {&writer, 1}), Code::ok);
    const Drained drained{writer, region->manifest_generation()};
    ASSERT_EQ(region->maintain({&drained, 1}), Code::ok);
  }
  stop = true;
  reader.join();
  EXPECT_EQ(wrong.load(), 0u);
}

TEST(Rehome, AForkedChildHasNoRingToStoreInto) {
  Scratch directory;
  auto region = *FileRegion::create(directory / "log", small_region());
  const pid_t child = spawn([&] {
    ::signal(SIGSEGV, SIG_DFL);  // a sanitizer would exit instead
    *reinterpret_cast<volatile char*>(region->ring_data()) = 1;
    return 0;
  });
  int status = 0;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_TRUE(WIFSIGNALED(status) && WTERMSIG(status) == SIGSEGV);
}

TEST(Rehome, AMappingAbandonedToScratchReachesNothing) {
  Scratch directory;
  auto region = *FileRegion::create(directory / "log", small_region());
  RingMapping lent;
  ASSERT_EQ(region->map_again(lent), Code::ok);
  std::byte* address = lent.data();
  ASSERT_NE(address, region->ring_data());
  std::memcpy(address + 64, "early", 5);
  EXPECT_EQ(std::memcmp(region->ring_data() + 64, "early", 5), 0);
  ASSERT_EQ(lent.abandon_to_scratch(), Code::ok);
  std::memcpy(address + 64, "LATE!", 5);
  EXPECT_EQ(std::memcmp(region->ring_data() + 64, "early", 5), 0);
}

constexpr uint64_t kPart = 256 * 1024;

// The least time that the kernel and the memory need for the same work: in a ring that is mapped
// twice in large pages, three segments are copied, and other pages take their places. The median of
// several rounds.
double floor_us(const std::string& path) {
  constexpr uint64_t kLargeRing = 64 << 20;
  constexpr uint64_t kSpares = 41 * 3 * kPart;
  const int fd = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  EXPECT_EQ(::posix_fallocate(fd, 0, kLargeRing + kSpares), 0);
  const auto map = [&](uint64_t at, uint64_t n) {
    void* const to = ::mmap(nullptr, n, PROT_READ | PROT_WRITE, MAP_SHARED, fd, off_t(at));
    EXPECT_NE(to, MAP_FAILED);
    return static_cast<char*>(to);
  };
  char* const rings[] = {map(0, kLargeRing), map(0, kLargeRing)};
  std::memset(rings[0], 3, kLargeRing);
  for (char* const ring : rings) (void)::madvise(ring, kLargeRing, 25);  // MADV_COLLAPSE
  std::vector<double> samples_us;
  for (uint64_t round = 0; round < 41; ++round) {
    char* spares[2];
    for (char*& spare : spares) {
      spare = map(kLargeRing + round * 3 * kPart, 3 * kPart);
      std::memset(spare, 0, 3 * kPart);
    }
    const uint64_t first = round * 5 % 250 * kPart;
    const auto start = std::chrono::steady_clock::now();
    std::memcpy(spares[0], rings[0] + first, 3 * kPart);
    for (uint64_t at = 0; at < 3 * kPart; at += kPart) {
      for (int i = 0; i < 2; ++i) {
        EXPECT_NE(::mremap(spares[i] + at, kPart, kPart, MREMAP_MAYMOVE | MREMAP_FIXED,
                           rings[i] + first + at),
                  MAP_FAILED);
      }
    }
    samples_us.push_back(
        std::chrono::duration<double, std::micro>(std::chrono::steady_clock::now() - start)
            .count());
  }
  for (char* const ring : rings) ::munmap(ring, kLargeRing);
  ::close(fd);
  ::unlink(path.c_str());
  std::sort(samples_us.begin(), samples_us.end());
  return samples_us[samples_us.size() / 2];
}

// Not a benchmark, but a bound that a quick failover rests on (P5). It is a ratio, because a kernel
// needs 0.1 ms on one processor and 1 ms on another to take a large page apart.
TEST(Rehome, OfThreeSegmentsCostsLittleMoreThanCopyingAndRemappingThem) {
  Scratch directory;
  const double floor = floor_us(directory / "floor");
  CreateOptions options;
  options.geometry = {64 << 20, kPart, 0};
  auto region = *FileRegion::create(directory / "log", options);
  std::memset(region->ring_data(), 3, region->geometry().ring_bytes);
  const ProcessIdentity writer = this_process();
  std::vector<double> samples_us;
  for (uint32_t round = 0; round < 41; ++round) {
    const uint32_t first = round * 5 % 250;
    const uint32_t segments[] = {first, first + 1, first + 2};
    const auto start = std::chrono::steady_clock::now();
    ASSERT_EQ(region->rehome(segments, {&writer, 1}), Code::ok);
    samples_us.push_back(
        std::chrono::duration<double, std::micro>(std::chrono::steady_clock::now() - start)
            .count());
    const Drained drained{writer, region->manifest_generation()};
    ASSERT_EQ(region->maintain({&drained, 1}), Code::ok);
  }
  std::sort(samples_us.begin(), samples_us.end());
  const double median_us = samples_us[samples_us.size() / 2];
  std::printf("rehome of 3 x 256 KiB: median %.1f us, floor %.1f us\n", median_us, floor);
  EXPECT_LT(median_us, 4 * floor);
}

}  // namespace
}  // namespace caisson::pmem
