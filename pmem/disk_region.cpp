// SPDX-License-Identifier: BSD-3-Clause
// The order of writes. disk_region_open.cpp brings the region into memory.
#include "pmem/disk_region.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/invariant.hpp"
#include "pmem/region_format.hpp"

namespace caisson::pmem {

namespace {

// One flush takes no more, so that a long one means a slow disk, and not a backlog.
constexpr uint64_t kFlushBytesMax = uint64_t{4} << 20;

static_assert(kSuperblockAt == 0 && kSuperblockSlotBytes == kBlockBytes, "as in Front");

constexpr uint64_t block_of(uint64_t at) { return at / kBlockBytes * kBlockBytes; }

}  // namespace

std::span<const std::byte> DiskRegion::Front::bytes(uint64_t at, uint64_t n) const {
  return memory_.bytes().subspan(at, n);
}

void DiskRegion::Front::store(uint64_t at, const void* source, size_t n) {
  std::memcpy(&memory_.bytes()[at], source, n);
}

std::span<std::byte> DiskRegion::Front::block(size_t index) {
  return memory_.bytes().subspan(index * kBlockBytes, kBlockBytes);
}

// ---- The ring ----

// A flush reads the ring itself, so a store could overtake a barrier. Elections avoid this wait.
void DiskRegion::store_ring(Offset at, const void* source, size_t n) {
  CAISSON_INVARIANT(n <= geometry().ring_bytes, "a store is no longer than the ring");
  if (steps_done_ < guarded_step_) [[unlikely]]
    (void)await_idle();
  std::memcpy(ring_.data() + (at.value & (geometry().ring_bytes - 1)), source, n);
  adopt_ring(at, n);
}

// A large payload is stored before its header, and a padded one in pieces. So ranges that touch the
// same block become one.
void DiskRegion::adopt_ring(Offset at, uint64_t n) {
  if (n == 0 || disk_->error() != 0) return;
  const Dirty stored{steps_begun_ + 1, at.value, at.value + n};
  stored_step_ = stored.step;
  Dirty* const last = dirty_.empty() ? nullptr : &dirty_.back();
  if (last == nullptr || last->step != stored.step || stored.begin > last->end + kBlockBytes ||
      stored.end + kBlockBytes < last->begin) {
    return dirty_.push_back(stored);
  }
  last->begin = std::min(last->begin, stored.begin);
  last->end = std::max(last->end, stored.end);
}

// All other bytes of the range are on the disk, or are due for it.
void DiskRegion::adopt_unnamed(Offset at, uint64_t n) {
  const Offset from = std::max(at, unnamed_from_);
  if (from < at + n) adopt_ring(from, (at + n) - from);
}

uint64_t DiskRegion::begin_persist() {
  ++steps_begun_;
  advance();
  return steps_begun_;
}

bool DiskRegion::persisted(uint64_t step) {
  CAISSON_INVARIANT(step <= steps_begun_, "only a step that has begun is awaited");
  advance();
  return steps_done_ >= step;
}

Code DiskRegion::persist_stores() {
  if (steps_done_ >= stored_step_) return outcome();
  queued_.push_back({.step = ++steps_begun_});
  return wait_or_bar();
}

Code DiskRegion::persist_ring(Offset at, uint64_t n) {
  adopt_unnamed(at, n);
  return persist_stores();
}

Code DiskRegion::write_again(Offset at, uint64_t n) {
  adopt_ring(at, n);
  return persist_stores();
}

uint64_t DiskRegion::place_of(Offset at) const {
  const auto [ring_bytes, segment_bytes, salvage_bytes] = geometry();
  const uint64_t in_ring = at.value & (ring_bytes - 1);
  return layout_.segments_at[in_ring / segment_bytes] + in_ring % segment_bytes;
}

bool DiskRegion::unreadable(Offset at, uint64_t n) const {
  for (Offset block{block_of(at.value)}; block < at + n; block = block + kBlockBytes) {
    if (std::ranges::count(unreadable_, place_of(block)) != 0) return true;
  }
  return false;
}

Code DiskRegion::compare_with_disk(Offset at, uint64_t n) {
  advance();
  if (flushing_ && !comparing_) return Code::again;
  const uint64_t skipped = at.value % kBlockBytes;
  CAISSON_INVARIANT(skipped + n <= kComparedBytesMax, "compared bytes fit into their buffer");
  const int error = disk_->try_read(place_of(at) - skipped,
                                    compared_.bytes().first(round_up(skipped + n, kBlockBytes)));
  comparing_ = error == EINPROGRESS;
  if (comparing_) return Code::again;
  const std::byte* const own = ring_.data() + (at.value & (geometry().ring_bytes - 1));
  return error == 0 && std::memcmp(&compared_.bytes()[skipped], own, n) == 0 ? Code::ok
                                                                             : Code::damaged;
}

// It has a buffer of its own, because a comparison may be under way.
bool DiskRegion::read_from_disk(Offset at, std::span<std::byte> out) try {
  advance();
  if (flushing_ || disk_->error() != 0) return false;
  const uint64_t segment_bytes = geometry().segment_bytes;
  const BlockMemory blocks(round_up(out.size(), kBlockBytes) + kBlockBytes);
  while (!out.empty()) {
    const uint64_t skipped = at.value % kBlockBytes;
    const size_t n = std::min(out.size(), segment_bytes - at.value % segment_bytes);
    const auto whole = blocks.bytes().first(round_up(skipped + n, kBlockBytes));
    if (disk_->read(place_of(at) - skipped, whole) != 0) return false;
    std::ranges::copy(whole.subspan(skipped, n), out.begin());
    out = out.subspan(n);
    at = at + n;
  }
  return true;
} catch (const std::bad_alloc&) {
  return false;
}

// ---- Flushes ----

// Notes the end of the flush under way, and begins the next one. A failed flush is never repeated,
// because the kernel forgets its error, and a later flush would succeed without its bytes.
void DiskRegion::advance() {
  if (flushing_ && !disk_->flush_ended()) return;
  if (disk_->error() != 0) return;
  if (std::exchange(flushing_, false) && with_queued_) --queued_.front().flushes;
  for (;; queued_.erase(queued_.begin())) {
    const uint64_t last = last_free_step();
    steps_done_ =
        std::max(steps_done_, dirty_.empty() ? last : std::min(last, dirty_.front().step - 1));
    if (queued_.empty() || queued_.front().flushes != 0 || queued_.front().step > steps_done_)
      break;
    if (queued_.front().barrier) --barriers_;
    if (!queued_.front().superblock.empty()) spare_superblock_.swap(queued_.front().superblock);
    if (queued_.size() == 1) disk_->note_salvage_ahead(false);
  }
  CAISSON_INVARIANT(steps_done_ <= steps_begun_, "a step is complete only after it has begun (P9)");
  CAISSON_INVARIANT(barriers_ <= queued_.size(), "each barrier belongs to a queued write");
  const bool rides = rides_ && queued_.size() == 1 && !queued_.front().superblock.empty();
  if (steps_done_ != steps_begun_ || (!queued_.empty() && !rides)) begin_flush();
}

// The last step that waits for no barrier.
uint64_t DiskRegion::last_free_step() const {
  return barriers_ != 0 ? std::ranges::find_if(queued_, &Queued::barrier)->step : steps_begun_;
}

// Each flush has one slot at most, because two could both tear.
void DiskRegion::add_queued(const Queued& queued) {
  CAISSON_INVARIANT(queued.flushes != 0, "a queued write gets only the flushes that it needs");
  CAISSON_INVARIANT(dirty_.empty() || dirty_.front().step > queued.step,
                    "a superblock goes to the disk only after the entries before it (P24)");
  if (!queued.salvage.bytes().empty())
    return add_write(layout_.salvage_at + queued.salvage_at, queued.salvage.bytes());
  (void)kSuperblock.write(front_, queued.superblock, Slots::one);  // its size was checked
  add_newest_slot();
}

void DiskRegion::begin_flush() {
  CAISSON_INVARIANT(!flushing_, "the writes of a flush stay as they are until it has ended");
  writes_.clear();
  // A superblock names only bytes that an earlier flush has covered.
  with_queued_ = !queued_.empty() && steps_done_ >= queued_.front().step;
  if (with_queued_) add_queued(queued_.front());
  const uint64_t last = last_free_step();
  auto next = dirty_.begin();
  uint64_t room = kFlushBytesMax;
  for (size_t copy = 0; copy < Front::kCopies && room != 0; ++copy) {
    if (next == dirty_.end() || next->step > last) break;
    const uint64_t end = std::min(next->end, next->begin + room);
    add_ring_blocks(next->begin, end, copy);
    room -= end - std::exchange(next->begin, end);
    if (next->begin == next->end) ++next;
  }
  dirty_.erase(dirty_.begin(), next);
  flushing_ = true;
  disk_->begin_flush(writes_);
}

// The last block is copied if it is not full, because the next entries go there. A buffer that
// changes during its write breaks the checksums of Btrfs, and lets the halves of a mirror differ.
void DiskRegion::add_ring_blocks(uint64_t begin, uint64_t end, size_t copy) {
  const auto [ring_bytes, segment_bytes, salvage_bytes] = geometry();
  for (uint64_t at = block_of(begin); at < end;) {
    const uint64_t in_ring = at & (ring_bytes - 1), in_segment = in_ring % segment_bytes;
    std::span<const std::byte> bytes(ring_.data() + in_ring,
                                     std::min(block_of(end) - at, segment_bytes - in_segment));
    if (bytes.empty()) {
      std::memcpy(front_.block(2 + copy).data(), bytes.data(), kBlockBytes);
      bytes = front_.block(2 + copy);
    }
    add_write(layout_.segments_at[in_ring / segment_bytes] + in_segment, bytes);
    at += bytes.size();
  }
}

void DiskRegion::add_write(uint64_t at, std::span<const std::byte> bytes) {
  CAISSON_INVARIANT(at % kBlockBytes == 0 && bytes.size() % kBlockBytes == 0,
                    "a disk is written in whole blocks");
  Disk::Write* const last = writes_.empty() ? nullptr : &writes_.back();
  const size_t before = last != nullptr ? last->bytes.size() : 0;
  if (last != nullptr && last->at + before == at && last->bytes.data() + before == bytes.data()) {
    last->bytes = {last->bytes.data(), before + bytes.size()};
  } else {
    writes_.push_back({at, bytes});
  }
}

void DiskRegion::add_newest_slot() {
  const size_t slot = kSuperblock.read(front_)->payload.data() < front_.block(1).data() ? 0 : 1;
  add_write(layout_.superblock_at + slot * kBlockBytes, front_.block(slot));
}

// Waits until no flush is under way or due.
Code DiskRegion::await_idle() {
  rides_ = false;
  for (advance(); flushing_ && disk_->error() == 0; advance()) disk_->await_flush();
  return outcome();
}

// Nothing that follows this call reaches the disk before all that is queued.
Code DiskRegion::wait_or_bar() {
  if (!writes_behind_) return await_idle();
  rides_ = false;
  if (queued_.empty()) return outcome();
  if (!std::exchange(queued_.back().barrier, true)) ++barriers_;
  guarded_step_ = std::min(stored_step_, queued_.back().step);
  advance();
  return outcome();
}

// ---- The superblock ----

Result<std::vector<std::byte>> DiskRegion::read_superblock() const {
  return kSuperblock.read(front_).map([](const SlotView& slot) {
    return std::vector<std::byte>(slot.payload.begin(), slot.payload.end());
  });
}

Code DiskRegion::queue_superblock(std::span<const std::byte> payload, Slots slots) {
  if (payload.size() > kSuperblockPayloadBytesMax) return Code::too_large;
  if (disk_->error() != 0) return Code::io;
  spare_superblock_.assign(payload.begin(), payload.end());
  queued_.push_back({.step = ++steps_begun_,
                     .flushes = slots == Slots::both ? 2U : 1U,
                     .superblock = std::exchange(spare_superblock_, {})});
  return superblock_state();
}

Code DiskRegion::write_superblock(std::span<const std::byte> payload, Slots slots) {
  const Code code = queue_superblock(payload, slots);
  return code == Code::again ? await_superblock() : code;
}

Code DiskRegion::begin_superblock(std::span<const std::byte> payload, Offset at, uint64_t n) {
  adopt_unnamed(at, n);
  return queue_superblock(payload, Slots::both);
}

Code DiskRegion::superblock_state() {
  advance();
  return !queued_.empty() && disk_->error() == 0 ? Code::again : outcome();
}

Code DiskRegion::await_superblock() { return wait_or_bar(); }

// ---- The salvage area ----

std::span<const std::byte> DiskRegion::salvage() const { return salvage_.bytes(); }

void DiskRegion::store_salvage(uint64_t at, const void* source, size_t n) {
  CAISSON_INVARIANT(at <= geometry().salvage_bytes && n <= geometry().salvage_bytes - at,
                    "orphans lie within the salvage area (P15)");
  disk_->note_salvage_ahead(true);
  std::memcpy(salvage_.bytes().data() + at, source, n);
}

// The blocks are copied, because the next store may come before their flush.
Code DiskRegion::persist_salvage(uint64_t at, uint64_t n) try {
  if (n == 0) return outcome();
  const auto blocks = salvage().first(round_up(at + n, kBlockBytes)).subspan(block_of(at));
  queued_.push_back({.step = ++steps_begun_,
                     .flushes = 1,
                     .salvage_at = block_of(at),
                     .salvage = BlockMemory(blocks.size())});
  std::ranges::copy(blocks, queued_.back().salvage.bytes().begin());
  advance();
  return writes_behind_ ? outcome() : await_idle();
} catch (const std::bad_alloc&) {
  return Code::no_space;
}

}  // namespace caisson::pmem
