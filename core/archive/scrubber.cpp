// SPDX-License-Identifier: BSD-3-Clause
#include "core/archive/scrubber.hpp"

#include <algorithm>

namespace caisson::archive {

namespace {

constexpr uint64_t kStepBytes = uint64_t{1} << 20;
// The pause after a round is so many times as long as the round, but a week at most.
constexpr uint64_t kPauseFactor = 100;
constexpr uint64_t kPauseMaxNs = uint64_t{7} * 86'400 * 1'000'000'000;

}  // namespace

uint64_t SegmentScrubber::poll(uint64_t now_ns) {
  if (now_ns - looked_ns_ >= look_ns_) {
    looked_ns_ = now_ns;
    shelf_.look_for_files();
  }
  if (now_ns >= due_ns_) due_ns_ = now_ns + step();
  return std::min(due_ns_, looked_ns_ + look_ns_);
}

Code SegmentScrubber::begin(const Segment& segment) {
  auto file = shelf_.folder().open(segment.name(), Folder::Use::read);
  if (!file) return file.error().code == Code::not_found ? Code::damaged : file.error().code;
  if (segment.finished) {
    (*file)->uncache();
    const auto found = examine(**file);
    const bool sound = found && found->segment.finished && !found->segment.damaged &&
                       found->segment.end == segment.summary.last &&
                       points_of(**file, found->segment);
    if (!sound) return Code::damaged;
  }
  reader_.emplace(std::move(*file), segment);
  return Code::ok;
}

uint64_t SegmentScrubber::end_round() {
  ++rounds_;
  passed_ = {};
  const uint64_t took_ns = std::min(std::exchange(round_ns_, 0), kPauseMaxNs);
  return std::max(look_ns_, std::min(kPauseFactor * took_ns, kPauseMaxNs));
}

uint64_t SegmentScrubber::step() {
  if (!reader_) {
    const auto next = std::ranges::upper_bound(
        shelf_.proven(), passed_, {}, [](const Segment& each) { return each.end.position; });
    if (next == shelf_.proven().end()) return end_round();
    // The last segment may grow faster than it is read.
    passed_ = next->finished ? next->end.position : Position{UINT64_MAX};
    const Code code = begin(*next);
    if (code == Code::damaged) shelf_.note_damage(next->serial, true);
    if (!reader_) return 0;
  }
  const Offset from = reader_->cursor().end;
  Code code = Code::ok;
  for (log::EntryView entry; code == Code::ok && reader_->cursor().end - from < kStepBytes;)
    code = reader_->next(entry);
  const uint64_t pause_ns = (reader_->cursor().end - from) * 1'000'000'000 / bytes_per_s_;
  round_ns_ += pause_ns;
  if (code == Code::ok) return pause_ns;
  // A segment that was damaged before this reading, and is sound now, had a passing read error.
  const Segment& read = reader_->segment();
  if (code == Code::damaged || read.damaged) shelf_.note_damage(read.serial, code == Code::damaged);
  reader_.reset();
  return pause_ns;
}

}  // namespace caisson::archive
