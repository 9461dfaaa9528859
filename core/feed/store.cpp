// SPDX-License-Identifier: BSD-3-Clause
#include "core/feed/store.hpp"

#include <algorithm>
#include <cstring>

namespace caisson::feed {

namespace {

// So much of the ring is dropped at a time, so that most entries find their room.
constexpr uint64_t kDroppedPartsOfTheRing = 64;

}  // namespace

// A mirror keeps no table of streams.
MirrorRing::MirrorRing(const LogIdentity& log, std::byte* ring, uint64_t ring_bytes)
    : ring_(ring), state_(log, log::Ring(ring, ring_bytes), 1, 1) {}

void MirrorRing::resume_after(const log::Cursor& last) {
  state_.reset(last);
  unused_ = false;
}

bool MirrorRing::rebase(const log::Cursor& base) {
  if (!unused_ && hold_ < state_.committed()) return false;
  state_.trim(base);  // first, so that a reader meets `trimmed`, and never `damaged`
  state_.reset(base);
  return true;
}

Code MirrorRing::take(const log::Stretch& stretch) {
  if (tail().end < stretch.first) return Code::damaged;
  const Code code = take_entries(stretch);
  commit();
  return code;
}

Code MirrorRing::take_entries(const log::Stretch& stretch) {
  for (;;) {
    const Offset at = tail().end;
    const log::Step next = log::step(stretch, tail());
    if (next.reason == log::Break::window) return Code::ok;
    if (next.reason != log::Break::none) return Code::damaged;
    if (next.next.end > state_.window_end()) {
      if (const Code code = make_room(next.next.end); code != Code::ok) return code;
    }
    const uint64_t bytes = next.next.end - at;
    std::memcpy(ring_ + at.value % state_.ring().bytes(), stretch.at(at), bytes);
    state_.extend_copy(next.header, next.next);
    copied_bytes_ += bytes;
    unused_ = false;
  }
}

Code MirrorRing::make_room(Offset end) {
  commit();
  const log::Ring& ring = state_.ring();
  if (end - state_.committed_end() > ring.bytes()) return Code::too_large;
  const Offset wanted = end + ring.bytes() / kDroppedPartsOfTheRing;
  const Position most = std::min(hold_, state_.committed());
  log::Cursor to = state_.trim_cursor();
  while (to.position < most && to.end + ring.bytes() < wanted) {
    const log::EntryHeader header = log::load_header(ring.at(to.end));
    to = {Position{header.position}, to.end + log::entry_bytes(header.payload_bytes),
          Term{header.term}, header.chain};
  }
  state_.trim(to);
  // Readers without a hold look at the trim point after their copy.
  std::atomic_thread_fence(std::memory_order_release);
  return end <= state_.window_end() ? Code::ok : Code::held;
}

}  // namespace caisson::feed
