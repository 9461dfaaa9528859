// SPDX-License-Identifier: BSD-3-Clause
// A region on a disk that forgets unflushed sectors, or fails.
#include "pmem/disk_region.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <random>

#include "pmem/region_format.hpp"

namespace caisson::pmem {
namespace {

constexpr uint64_t kDiskSegment = 16 * kBlockBytes;
constexpr uint64_t kDiskRing = 4 * kDiskSegment;
constexpr uint64_t kDiskRingAt = 4 * kBlockBytes;
constexpr uint64_t kDiskSector = 512;

// A flush ends when the test says so, or when the region waits for it.
class ForgetfulDisk final : public Disk, public SlotMedium {
 public:
  explicit ForgetfulDisk(std::vector<std::byte> kept, uint64_t bad_at)
      : kept_(std::move(kept)), bad_at_(bad_at) {}

  int read(uint64_t at, std::span<std::byte> out) override {
    if (at <= bad_at_ && bad_at_ < at + out.size()) return EIO;
    std::ranges::copy(bytes(at, out.size()), out.begin());
    return 0;
  }
  void begin_flush(std::span<const Write> writes) override {
    EXPECT_FALSE(flushing_);
    ++flushes;
    flushing_ = true;
    writes_ = writes;
  }
  bool flush_ended() override { return !flushing_; }
  void await_flush() override {
    if (flushing_ && fails_with == 0) kept_ = after_cut([] { return true; });
    if (std::exchange(flushing_, false)) error_ = fails_with;
  }
  bool hangs() const override { return false; }
  int error() const override { return error_; }

  std::span<const std::byte> bytes(uint64_t at, uint64_t n) const override {
    return std::span(kept_).subspan(at, n);
  }
  void store(uint64_t at, const void* source, size_t n) override {
    std::memcpy(&kept_[at], source, n);
  }
  void persist(uint64_t /*at*/, uint64_t /*n*/) override {}

  // The disk after a power cut. `keeps` decides about each sector of the flush under way.
  template <class Keeps>
  std::vector<std::byte> after_cut(Keeps keeps) const {
    std::vector<std::byte> image = kept_;
    for (const Write& write : flushing_ ? writes_ : std::span<const Write>()) {
      for (size_t at = 0; at < write.bytes.size(); at += kDiskSector) {
        if (keeps()) std::memcpy(&image[write.at + at], &write.bytes[at], kDiskSector);
      }
    }
    return image;
  }

  int flushes = 0;
  int fails_with = 0;

 private:
  std::vector<std::byte> kept_;
  uint64_t bad_at_;  // no read gets this byte
  std::span<const Write> writes_;
  bool flushing_ = false;
  int error_ = 0;
};

// A superblock of several sectors that names an end of the ring's bytes.
std::vector<std::byte> naming(uint64_t end) {
  std::vector<std::byte> payload(2048, static_cast<std::byte>(end));
  std::memcpy(payload.data(), &end, sizeof end);
  return payload;
}

std::byte ring_byte(uint64_t at) { return static_cast<std::byte>(at % 251 + 1); }

struct OnDisk {
  explicit OnDisk(std::vector<std::byte> image = {}, uint64_t bad_at = UINT64_MAX) {
    const bool fresh = image.empty();
    image.resize(kDiskRingAt + kDiskRing);
    auto owned = std::make_unique<ForgetfulDisk>(std::move(image), bad_at);
    disk = owned.get();
    if (fresh) (void)kSuperblock.write(*disk, naming(0), Region::Slots::both);
    DiskLayout layout{{kDiskRing, kDiskSegment, kBlockBytes}, 0, 2 * kBlockBytes, {}};
    for (uint64_t at = 0; at < kDiskRing; at += kDiskSegment)
      layout.segments_at.push_back(kDiskRingAt + at);
    auto opened = DiskRegion::open(std::move(owned), layout, "test");
    if (opened) region = std::move(*opened);
  }
  void append(uint64_t n) {
    std::vector<std::byte> bytes(n);
    for (uint64_t i = 0; i < n; ++i) bytes[i] = ring_byte(end + i);
    region->store_ring(Offset{end}, bytes.data(), n);
    end += n;
  }
  uint64_t whole_bytes() const {
    uint64_t at = 0;
    while (at < kDiskRing && region->ring_data()[at] == ring_byte(at)) ++at;
    return at;
  }
  uint64_t named_end() const {
    uint64_t named = 0;
    std::memcpy(&named, region->read_superblock()->data(), sizeof named);
    return named;
  }

  ForgetfulDisk* disk = nullptr;
  std::unique_ptr<DiskRegion> region;
  uint64_t end = 0;
};

TEST(DiskRegion_R61, NextFlushTakesAllThatCameMeanwhile) {
  OnDisk on;
  ASSERT_TRUE(on.region);
  const int before = on.disk->flushes;
  std::vector<uint64_t> steps;
  for (int i = 0; i < 5; ++i) {
    on.append(100);
    steps.push_back(on.region->begin_persist());
  }
  EXPECT_FALSE(on.region->persisted(steps[0]));
  on.disk->await_flush();
  EXPECT_TRUE(on.region->persisted(steps[0]));
  EXPECT_FALSE(on.region->persisted(steps[1]));
  on.disk->await_flush();
  EXPECT_TRUE(on.region->persisted(steps[4]));
  EXPECT_EQ(on.disk->flushes, before + 2);
}

TEST(DiskRegion_R61, FailedFlushIsNeverRepeated) {
  OnDisk on;
  ASSERT_TRUE(on.region);
  on.append(100);
  const uint64_t step = on.region->begin_persist();
  on.disk->fails_with = EIO;
  on.disk->await_flush();
  on.disk->fails_with = 0;
  const int flushes = on.disk->flushes;
  EXPECT_FALSE(on.region->persisted(step));
  on.append(100);
  EXPECT_EQ(on.region->persist_stores(), Code::io);
  EXPECT_EQ(on.region->write_superblock(naming(on.end), Region::Slots::both), Code::io);
  EXPECT_EQ(on.disk->flushes, flushes);
  EXPECT_TRUE(on.region->poisoned());
}

TEST(DiskRegion_R61, PowerCutKeepsWhatWasPersistedAndWhatTheSuperblockNames) {
  for (unsigned seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 chance(seed);
    OnDisk on;
    ASSERT_TRUE(on.region);
    std::vector<std::pair<uint64_t, uint64_t>> ends;  // of steps
    uint64_t naming_end = 0, named = 0;
    for (int round = 0; round < 40; ++round) {
      on.append(1 + chance() % 6000);
      ends.emplace_back(on.region->begin_persist(), on.end);
      if (on.region->superblock_state() == Code::ok) {
        named = std::exchange(naming_end, on.end);
        ASSERT_EQ(on.region->begin_superblock(naming(on.end), Offset{}, on.end), Code::again);
      }
      if (chance() % 4 != 0) on.disk->await_flush();
      uint64_t persisted = 0;
      for (const auto& [step, end] : ends) persisted = on.region->persisted(step) ? end : persisted;

      const OnDisk after(on.disk->after_cut([&] { return chance() % 4 != 0; }));
      ASSERT_TRUE(after.region);
      ASSERT_GE(after.whole_bytes(), persisted);
      ASSERT_GE(after.whole_bytes(), after.named_end());
      ASSERT_GE(after.named_end(), named);
    }
  }
}

TEST(DiskRegion_R71, BadSectorCostsOnlyItsBlock) {
  OnDisk before;
  before.append(3 * kBlockBytes);
  ASSERT_EQ(before.region->persist_stores(), Code::ok);
  const OnDisk after(before.disk->after_cut([] { return true; }), kDiskRingAt + kBlockBytes);
  ASSERT_NE(after.region, nullptr);
  EXPECT_EQ(after.whole_bytes(), kBlockBytes);
  EXPECT_EQ(after.region->ring_data()[2 * kBlockBytes], ring_byte(2 * kBlockBytes));
  EXPECT_FALSE(after.region->unreadable(Offset{}, kBlockBytes));
  EXPECT_TRUE(after.region->unreadable(Offset{}, kBlockBytes + 1));
}

TEST(DiskRegion_R61, WritesBehindReachTheDiskInTheOrderOfTheirCalls) {
  OnDisk on;
  on.region->write_behind(true);
  const std::byte orphan{7};
  on.region->store_salvage(0, &orphan, 1);
  ASSERT_EQ(on.region->persist_salvage(0, 1), Code::ok);
  ASSERT_EQ(on.region->write_superblock(naming(1), Region::Slots::both), Code::ok);
  on.append(100);
  ASSERT_EQ(on.region->persist_stores(), Code::ok);
  std::vector<std::string> kept;
  for (; on.region->behind(); (void)on.region->superblock_state()) {
    on.disk->await_flush();
    const OnDisk after(on.disk->after_cut([] { return false; }));
    kept.push_back(std::string(after.region->salvage()[0] == orphan ? "o" : "") +
                   (after.region->read_superblock() == naming(1) ? "s" : "") +
                   (after.whole_bytes() != 0 ? "r" : ""));
  }
  EXPECT_EQ(kept, (std::vector<std::string>{"o", "os", "os", "osr"}));
}

TEST(DiskRegion_R61, StoreDoesNotSlipIntoAFlushBeforeABarrier) {
  OnDisk on;
  on.region->write_behind(true);
  on.append(kBlockBytes);
  ASSERT_EQ(on.region->persist_stores(), Code::ok);
  const std::byte blank{0};
  on.region->store_ring(Offset{0}, &blank, 1);
  EXPECT_EQ(OnDisk(on.disk->after_cut([] { return true; })).whole_bytes(), kBlockBytes);
}

TEST(DiskRegion_R61, RidingSuperblockTakesNoFlushOfItsOwnUntilACallWaits) {
  OnDisk on;
  const auto saved = [&] {
    for (int i = 0; i < 4; ++i) {
      on.disk->await_flush();
      EXPECT_EQ(on.region->superblock_state(), Code::again);
    }
    return OnDisk(on.disk->after_cut([] { return false; })).region->read_superblock() == naming(1);
  };
  on.region->let_superblock_ride(true);
  ASSERT_EQ(on.region->begin_superblock(naming(1), Offset{}, 0), Code::again);
  EXPECT_FALSE(saved());
  on.append(100);
  (void)on.region->begin_persist();
  EXPECT_TRUE(saved());
  EXPECT_EQ(on.region->await_superblock(), Code::ok);
  EXPECT_EQ(on.region->superblock_state(), Code::ok);
}

TEST(DiskRegion_R61, ChildOfAForkSharesNoBufferOfAFlush) {
  const BlockMemory memory(kBlockBytes);
  EXPECT_EXIT(_exit(madvise(memory.bytes().data(), kBlockBytes, MADV_NORMAL) != 0 ? errno : 0),
              ::testing::ExitedWithCode(ENOMEM), "");
}

}  // namespace
}  // namespace caisson::pmem
