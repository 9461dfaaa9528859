// SPDX-License-Identifier: BSD-3-Clause
#include "core/archive/retention.hpp"

namespace caisson::archive {

namespace {

bool apart(__int128 earlier_ns, __int128 later_ns, uint64_t span_ns) {
  return later_ns - earlier_ns >= span_ns;
}

// Both clocks have to say so, because either may jump.
bool too_old(const log::TimeMark& mark, const log::TimeMark& latest, uint64_t age_ns) {
  const bool by_age = apart(mark.age_ns, latest.age_ns, age_ns);
  const bool by_wall = apart(mark.wall_ns, latest.wall_ns, age_ns);
  return age_ns != 0 && by_age && by_wall;
}

}  // namespace

bool holds_state(const Segments& segments) {
  uint64_t data_entries = 0;
  uint64_t state_entries = 0;
  for (const Segment& segment : segments) {
    data_entries += segment.summary.data_entries;
    state_entries += segment.summary.state_entries;
  }
  return state_entries > data_entries / 2;
}

Expiry expired(const Segments& segments, const Retention& retention, const log::TimeMark& latest,
               Offset end) {
  if (holds_state(segments)) return {.through = Position{}, .refused = true};
  Expiry expiry;
  for (const Segment& segment : segments) {
    const log::PlacedMark& last = segment.summary.mark;
    if (retention.by_segments && retention.bytes != 0 && end >= segment.end.end + retention.bytes)
      expiry.through = segment.end.position;
    if (last.position == Position{} || last.position > segment.end.position) continue;
    const bool too_far = retention.bytes != 0 && end >= last.end + retention.bytes;
    if (too_far || too_old(last.mark, latest, retention.age_ns))
      expiry.through = std::max(expiry.through, last.position);
  }
  return expiry;
}

}  // namespace caisson::archive
