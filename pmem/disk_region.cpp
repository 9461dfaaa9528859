// SPDX-License-Identifier: BSD-3-Clause
// The order of writes. disk_region_open.cpp brings the region into memory.
#include "pmem/disk_region.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "pmem/region_format.hpp"

namespace caisson::pmem {

namespace {

// One flush takes no more, so that a long one means a slow disk, and not a backlog.
constexpr uint64_t kFlushBytesMax = uint64_t{4} << 20;

static_assert(kSuperblockAt == 0 && kSuperblockSlotBytes == kBlockBytes, "as in Front");

constexpr uint64_t block_of(uint64_t at) { return at / kBlockBytes * kBlockBytes; }

}  // namespace

std::span<const std::byte> DiskRegion::Front::bytes(uint64_t at, uint64_t n) const {
  return std::span(bytes_).subspan(at, n);
}

void DiskRegion::Front::store(uint64_t at, const void* source, size_t n) {
  std::memcpy(&bytes_[at], source, n);
}

std::span<std::byte> DiskRegion::Front::block(size_t index) {
  return std::span(bytes_).subspan(index * kBlockBytes, kBlockBytes);
}

// ---- The ring ----

void DiskRegion::store_ring(Offset at, const void* source, size_t n) {
  std::memcpy(ring_.data() + (at.value & (geometry().ring_bytes - 1)), source, n);
  adopt_ring(at, n);
}

// A large payload is stored before its header, and a padded one in pieces. So ranges that touch the
// same block become one.
void DiskRegion::adopt_ring(Offset at, uint64_t n) {
  if (n == 0 || disk_->error() != 0) return;
  const Dirty stored{steps_begun_ + 1, at.value, at.value + n};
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
  advance();
  return steps_done_ >= step;
}

Code DiskRegion::persist_stores() {
  for (const uint64_t step = begin_persist(); !persisted(step) && disk_->error() == 0;)
    disk_->await_flush();
  return outcome();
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
  const int error = disk_->try_read(place_of(at) - skipped,
                                    std::span(compared_).first(round_up(skipped + n, kBlockBytes)));
  comparing_ = error == EINPROGRESS;
  if (comparing_) return Code::again;
  const std::byte* const own = ring_.data() + (at.value & (geometry().ring_bytes - 1));
  return error == 0 && std::memcmp(&compared_[skipped], own, n) == 0 ? Code::ok : Code::damaged;
}

// ---- Flushes ----

// Notes the end of the flush under way, and begins the next one. A failed flush is never repeated,
// because the kernel forgets its error, and a later flush would succeed without its bytes.
void DiskRegion::advance() {
  if (flushing_ && !disk_->flush_ended()) return;
  if (disk_->error() != 0) return;
  if (std::exchange(flushing_, false)) {
    steps_done_ = completes_step_;
    if (with_slot_) --slots_wanted_;
  }
  if (dirty_.empty() || dirty_.front().step > steps_begun_) steps_done_ = steps_begun_;
  if (steps_done_ != steps_begun_ || slots_wanted_ != 0) begin_flush();
}

void DiskRegion::begin_flush() {
  writes_.clear();
  // A superblock names only bytes that an earlier flush has covered. Each flush has one slot at
  // most, because two could both tear.
  with_slot_ = slots_wanted_ != 0 && steps_done_ >= superblock_step_;
  if (with_slot_) {
    (void)kSuperblock.write(front_, superblock_, Slots::one);  // its size was checked
    add_newest_slot();
  }
  auto next = dirty_.begin();
  uint64_t room = kFlushBytesMax;
  for (size_t copy = 0; copy < Front::kCopies && room != 0; ++copy) {
    if (next == dirty_.end() || next->step > steps_begun_) break;
    const uint64_t end = std::min(next->end, next->begin + room);
    add_ring_blocks(next->begin, end, copy);
    room -= end - std::exchange(next->begin, end);
    if (next->begin == next->end) ++next;
  }
  dirty_.erase(dirty_.begin(), next);
  completes_step_ = dirty_.empty() ? steps_begun_ : std::min(steps_begun_, dirty_.front().step - 1);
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

// Waits until no flush is under way or due, and empties the list of writes.
Code DiskRegion::await_idle() {
  for (advance(); flushing_ && disk_->error() == 0; advance()) disk_->await_flush();
  if (disk_->error() == 0) writes_.clear();
  return outcome();
}

// After await_idle(): flushes the writes that were added since, and waits.
Code DiskRegion::flush_added() {
  disk_->begin_flush(writes_);
  disk_->await_flush();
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
  if (const Code code = await_superblock(); code != Code::ok) return code;
  superblock_.assign(payload.begin(), payload.end());
  slots_wanted_ = slots == Slots::both ? 2 : 1;
  superblock_step_ = ++steps_begun_;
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
  return slots_wanted_ != 0 && disk_->error() == 0 ? Code::again : outcome();
}

Code DiskRegion::await_superblock() {
  while (superblock_state() == Code::again) disk_->await_flush();
  return outcome();
}

// ---- The salvage area ----

std::span<const std::byte> DiskRegion::salvage() const {
  return {salvage_, geometry().salvage_bytes};
}

void DiskRegion::store_salvage(uint64_t at, const void* source, size_t n) {
  std::memcpy(salvage_ + at, source, n);
}

Code DiskRegion::persist_salvage(uint64_t at, uint64_t n) {
  if (const Code code = await_idle(); code != Code::ok) return code;
  const uint64_t begin = block_of(at);
  add_write(layout_.salvage_at + begin,
            salvage().subspan(begin, round_up(at + n, kBlockBytes) - begin));
  return flush_added();
}

}  // namespace caisson::pmem
