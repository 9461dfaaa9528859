// SPDX-License-Identifier: BSD-3-Clause
#include "core/archive/outline.hpp"

#include <algorithm>

#include "core/archive/retention.hpp"

namespace caisson::archive {

namespace {

// A reader passes at most so many bytes and one entry on its way to a position.
constexpr uint64_t kPointEveryBytes = uint64_t{64} << 10;
// A segment also ends at so many points, which a reader loads at once.
constexpr size_t kPointsEnough = size_t{32} << 10;

}  // namespace

bool Outline::take_mark(const log::TimeMark& mark) {
  const log::PlacedMark previous = summary_.mark;
  summary_.mark = {last().position, last().end, mark};
  summary_.wall_max_ns = std::max(summary_.wall_max_ns, mark.wall_ns);
  points_.push_back({StoredCursor::of(last()), mark.wall_ns});
  points_.back().after.is_mark = 1;
  pointed_ = last().end;
  if (!cuts_) return false;
  const bool aged = previous.position != Position{} &&
                    mark.age_ns / cuts_->age_ns != previous.mark.age_ns / cuts_->age_ns;
  const bool grown = last().end.value / cuts_->bytes != summary_.before.end.value / cuts_->bytes;
  return aged || grown || points_.size() >= kPointsEnough;
}

Outline::Stop Outline::take(const log::Stretch& stretch) {
  for (;;) {
    const log::Step next = log::step(stretch, last());
    if (next.reason != log::Break::none)
      return next.reason == log::Break::window ? Stop::dry : Stop::broken;
    const std::span payload(stretch.at(last().end + log::kHeaderBytes), next.header.payload_bytes);
    summary_.last = next.next;
    if (next.header.kind == static_cast<uint8_t>(log::Kind::data)) {
      ++summary_.data_entries;
      summary_.state_entries += looks_like_state(next.header, payload) ? 1U : 0U;
    }
    bool cut = false;
    if (const auto mark = log::time_mark_of(next.header, payload)) {
      cut = take_mark(*mark);
    } else if (last().end - pointed_ >= kPointEveryBytes) {
      points_.push_back({StoredCursor::of(last()), 0});
      pointed_ = last().end;
      // A leader without an archive appends no marks.
      cut = cuts_ && last().end - summary_.before.end >= 2 * cuts_->bytes;
    }
    summary_.points = static_cast<uint32_t>(points_.size());
    if (cut) return Stop::cut;
  }
}

}  // namespace caisson::archive
