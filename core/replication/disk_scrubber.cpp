// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/disk_scrubber.hpp"

#include <algorithm>
#include <utility>

namespace caisson::replication {

namespace {

// A flush may have to wait for one read, so reads are rare.
constexpr uint64_t kReadPauseNs = 50'000'000;
constexpr uint64_t kRoundPauseFactor = 10;

}  // namespace

DiskScrubber::DiskScrubber(Context& context)
    : c_(context),
      due_ns_(c_.region.persistence() == Persistence::disk && c_.options.scrub_bytes_per_s != 0
                  ? 0
                  : UINT64_MAX) {}

// False: the round is over. Only entries below the saved cursor are known to be on the disk.
bool DiskScrubber::choose_piece() {
  const Offset end = std::min(c_.durable.superblock().validated.end, c_.state.committed_end());
  const uint64_t most =
      std::min(pmem::Region::kComparedBytesMax, c_.region.geometry().segment_bytes);
  at_ = std::max(at_, c_.state.trim_cursor().end);
  bytes_ = at_ < end ? std::min(end - at_, most - at_.value % most) : 0;
  return bytes_ != 0;
}

// Otherwise the disk may have the last sound copy.
bool DiskScrubber::sound_in_memory() const {
  log::Cursor before = c_.state.trim_cursor();
  if (before.end > at_) return false;
  for (Position beyond = c_.state.committed(); beyond - before.position > 1;) {
    const auto middle = c_.state.cursor_at(before.position + (beyond - before.position) / 2);
    if (!middle) return false;
    if (middle->end <= at_) {
      before = *middle;
    } else {
      beyond = middle->position;
    }
  }
  for (log::EntryView entry; before.end < at_ + bytes_; before = entry.cursor) {
    if (c_.state.read_next(before, entry) != Code::ok) return false;
  }
  return true;
}

uint64_t DiskScrubber::step() {
  if (bytes_ == 0 && !choose_piece()) {
    at_ = {};
    return std::max(c_.options.disk_round_pause_ns,
                    kRoundPauseFactor * std::exchange(round_ns_, 0));
  }
  const Code code = c_.region.compare_with_disk(at_, bytes_);
  if (code == Code::again) return kReadPauseNs;
  if (code == Code::damaged && sound_in_memory()) {
    c_.region.adopt_ring(at_, bytes_);
    c_.region.begin_persist();
    ++repaired_;
  }
  const uint64_t pause_ns =
      std::max(kReadPauseNs, bytes_ * 1'000'000'000 / c_.options.scrub_bytes_per_s);
  round_ns_ += pause_ns;
  at_ = at_ + std::exchange(bytes_, 0);
  return pause_ns;
}

}  // namespace caisson::replication
