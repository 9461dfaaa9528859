// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader/time_marker.hpp"

#include <algorithm>

#include "base/invariant.hpp"

namespace caisson::replication {

namespace {

// A full ring needs marks, too. They may take so much of the room that appends leave free.
constexpr uint64_t kForTimeMarksBytes = uint64_t{8} * 1024;
constexpr uint64_t kForTrimMarksBytes = uint64_t{16} * 1024;

}  // namespace

TimeMarker::TimeMarker(Context& context, RingRoom& room, Writer& writer, const HandOver& hand_over,
                       uint64_t now_ns)
    : c_(context),
      room_(room),
      writer_(writer),
      hand_over_(hand_over),
      archived_(c_.options.archives || c_.state.time_marks().latest().mark.archived != 0),
      age_ns_(c_.state.time_marks().latest().mark.age_ns),
      marked_ns_(now_ns) {}

// Before the first mark that says `archived`, only the user has trimmed the ring.
Position TimeMarker::trimmed() const {
  const log::TimeMark& latest = c_.state.time_marks().latest().mark;
  return latest.archived != 0 ? Position{latest.trimmed} : c_.state.trimmed();
}

uint64_t TimeMarker::due_ns() const {
  const uint64_t grown_bytes = c_.state.tail().end - c_.state.time_marks().latest().end;
  if (grown_bytes >= std::min(c_.options.mark_after_bytes, c_.state.ring().bytes() / 16)) return 0;
  const uint64_t after_ns =
      grown_bytes != 0 ? c_.options.mark_after_ns : c_.options.idle_mark_after_ns;
  return marked_ns_ + std::min(after_ns, UINT64_MAX - marked_ns_);
}

uint32_t TimeMarker::poll(uint64_t now_ns) {
  const log::PlacedMark& latest = c_.state.time_marks().latest();
  // No entry leaves the ring before this mark, so it may take any room.
  if (archived_ && latest.mark.archived == 0) return write(trimmed(), 0, now_ns);
  if (now_ns < due_ns()) return 0;
  return write(trimmed(), room_.headroom_bytes() - kForTimeMarksBytes, now_ns);
}

void TimeMarker::ride(uint64_t now_ns) {
  if (now_ns + c_.options.mark_after_ns / 8 >= due_ns())
    write(trimmed(), room_.headroom_bytes() - kForTimeMarksBytes, now_ns);
}

uint32_t TimeMarker::mark_trim(Position p, uint64_t now_ns) {
  CAISSON_INVARIANT(p <= c_.state.committed(), "a time mark drops only committed entries");
  return write(p, room_.headroom_bytes() - kForTrimMarksBytes, now_ns);
}

uint32_t TimeMarker::write(Position trimmed, uint64_t spare_bytes, uint64_t now_ns) {
  const Offset end = c_.state.tail().end + log::entry_bytes(sizeof(log::TimeMark));
  if (hand_over_.under_way() || !room_.fits(end, spare_bytes)) return 0;
  const log::TimeMark mark{.archived = archived_ ? 1U : 0U,
                           .wall_ns = c_.options.wall_clock_ns(),
                           .age_ns = age_ns_ + (now_ns - marked_ns_),
                           .trimmed = archived_ ? trimmed.value : 0};
  if (writer_.write_own(log::Kind::noop, std::as_bytes(std::span(&mark, 1))) != Code::ok) return 0;
  age_ns_ = mark.age_ns;
  marked_ns_ = now_ns;
  return 1;
}

}  // namespace caisson::replication
