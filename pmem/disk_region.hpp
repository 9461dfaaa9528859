// SPDX-License-Identifier: BSD-3-Clause
// A region whose ring lies in memory, and whose copy on a disk follows it in flushes (R61). One
// flush is under way at a time, and the next one takes all that was asked for meanwhile. This code
// decides the order of all writes. It has no thread and no clock, so the simulator runs it, too.
// docs/reference/durability.md has the rules that recovery relies on.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "pmem/ab_slots.hpp"
#include "pmem/block_memory.hpp"
#include "pmem/disk.hpp"
#include "pmem/region.hpp"
#include "pmem/ring_image.hpp"

namespace caisson::pmem {

// Where the parts of a region lie on its disk.
struct DiskLayout {
  Geometry geometry;
  uint64_t superblock_at = 0;
  uint64_t salvage_at = 0;
  std::vector<uint64_t> segments_at;  // one for each segment of the ring
};

class DiskRegion final : public MappableRegion {
 public:
  // Reads the region into memory. `name` is for errors. Codes: amnesia, wrong_version: of the
  // superblock · no_space: too little memory · io. An `image` of the file spares most of that.
  static Result<std::unique_ptr<DiskRegion>> open(std::unique_ptr<Disk> disk, DiskLayout layout,
                                                  const std::string& name,
                                                  std::unique_ptr<RingImage> image = nullptr);
  ~DiskRegion() override = default;
  DiskRegion(const DiskRegion&) = delete;
  DiskRegion& operator=(const DiskRegion&) = delete;

  const Geometry& geometry() const override { return layout_.geometry; }
  Persistence persistence() const override { return Persistence::disk; }
  std::byte* ring_data() const override { return ring_.data(); }
  void store_ring(Offset at, const void* source, size_t n) override;
  void adopt_ring(Offset at, uint64_t n) override;
  uint64_t begin_persist() override;
  bool persisted(uint64_t step) override;
  Code persist_stores() override;
  Code persist_ring(Offset at, uint64_t n) override;
  Result<std::vector<std::byte>> read_superblock() const override;
  Code write_superblock(std::span<const std::byte> payload, Slots slots) override;
  Code begin_superblock(std::span<const std::byte> payload, Offset at, uint64_t n) override;
  Code superblock_state() override;
  Code await_superblock() override;
  void write_behind(bool on) override { writes_behind_ = on; }
  bool behind() const override { return barriers_ != 0; }
  void let_superblock_ride(bool on) override { rides_ = on; }
  Code write_again(Offset at, uint64_t n) override;
  bool unreadable(Offset at, uint64_t n) const override;
  size_t unreadable_blocks() const { return unreadable_.size(); }
  Code compare_with_disk(Offset at, uint64_t n) override;
  // Reads bytes of the ring as the disk has them, and waits for that. False: a flush is under way,
  // or the disk has failed.
  [[nodiscard]] bool read_from_disk(Offset at, std::span<std::byte> out);
  bool hangs() const override { return disk_->hangs(); }
  bool cached_twice() const override { return disk_->cached(); }
  int disk_error() const override { return disk_->error(); }
  std::span<const std::byte> salvage() const override;
  void store_salvage(uint64_t at, const void* source, size_t n) override;
  Code persist_salvage(uint64_t at, uint64_t n) override;
  bool poisoned() const override { return disk_->error() != 0 || disk_->gone(); }
  Poison poison() const override { return {}; }
  Code map_again(RingMapping& mapping) const override;
  void expect_stores_from(Offset at) override { unnamed_from_ = at; }

 private:
  // Bytes of the ring that are stored, and in no flush yet.
  struct Dirty {
    uint64_t step;  // the first one that covers them
    uint64_t begin;
    uint64_t end;
  };
  // Writes outside of the ring. They follow each other, and their step of the ring.
  struct Queued {
    uint64_t step = 0;
    uint32_t flushes = 0;                 // that are left, the one under way included
    bool barrier = false;                 // later steps of the ring wait for it
    std::vector<std::byte> superblock{};  // goes to one slot in each flush
    uint64_t salvage_at = 0;
    BlockMemory salvage{};
  };
  // The two slots of the superblock, and after them copies of partial blocks.
  class Front final : public SlotMedium {
   public:
    static constexpr size_t kCopies = 8;
    std::span<const std::byte> bytes(uint64_t at, uint64_t n) const override;
    void store(uint64_t at, const void* source, size_t n) override;
    void persist(uint64_t /*at*/, uint64_t /*n*/) override {}  // a whole slot goes in one flush
    std::span<std::byte> block(size_t index);

   private:
    BlockMemory memory_{(2 + kCopies) * kBlockBytes};
  };

  DiskRegion(std::unique_ptr<Disk> disk, DiskLayout layout, std::unique_ptr<RingImage> image);
  uint64_t place_of(Offset at) const;  // on the disk
  int read_around_faults(uint64_t at, std::span<std::byte> out);
  int read_all();
  int read_salvage(uint64_t bytes);
  void adopt_unnamed(Offset at, uint64_t n);
  Code queue_superblock(std::span<const std::byte> payload, Slots slots);
  void advance();
  void begin_flush();
  void add_ring_blocks(uint64_t begin, uint64_t end, size_t copy);
  void add_write(uint64_t at, std::span<const std::byte> bytes);
  void add_newest_slot();
  void add_queued(const Queued& queued);
  uint64_t last_free_step() const;
  Code wait_or_bar();
  Code await_idle();
  Code outcome() const { return disk_->error() == 0 ? Code::ok : Code::io; }

  const DiskLayout layout_;
  Front front_;
  BlockMemory compared_{kComparedBytesMax};
  bool comparing_ = false;
  std::vector<uint64_t> unreadable_;  // the places of blocks
  const std::unique_ptr<RingImage> image_;
  const RingMapping& ring_ = image_->ring;
  BlockMemory salvage_{layout_.geometry.salvage_bytes};

  std::vector<Dirty> dirty_;  // oldest first
  Offset unnamed_from_ = kNoStores;
  uint64_t steps_begun_ = 0;
  uint64_t steps_done_ = 0;
  std::vector<Queued> queued_;
  std::vector<std::byte> spare_superblock_;  // so that a cursor allocates nothing
  bool writes_behind_ = false;
  bool rides_ = false;
  size_t barriers_ = 0;        // in queued_
  uint64_t stored_step_ = 0;   // the last one with bytes of the ring
  uint64_t guarded_step_ = 0;  // the last such step before a barrier

  // The flush under way.
  bool flushing_ = false;
  bool with_queued_ = false;
  std::vector<Disk::Write> writes_;
  std::unique_ptr<Disk> disk_;  // ends first, because it may be reading the members above
};

}  // namespace caisson::pmem
