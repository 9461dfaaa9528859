// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader/ring_room.hpp"

#include <algorithm>

namespace caisson::replication {

RingRoom::RingRoom(const Context& context, Followers& followers, const StandbyLimit& standbys)
    : c_(context), followers_(followers), standbys_(standbys) {}

uint64_t RingRoom::headroom_bytes(bool with_names) const {
  return replication::headroom_bytes(c_.state.ring().bytes(), with_names) +
         for_recent_names(c_.state.names().recent().ring_bytes());
}

void RingRoom::refresh() {
  ring_end_ = c_.state.window_end();
  for_each(followers_.in_step(), [&](ReplicaId id) {
    (void)followers_.read_cell(id);
    ring_end_ = std::min(ring_end_, followers_.room_of(id));
  });
  const Offset for_clients{ring_end_.value - std::min(ring_end_.value, headroom_bytes())};
  sure_end_ = std::min(for_clients, standbys_.sure_end());
}

bool RingRoom::fits(Offset end, uint64_t spare_bytes) {
  if (end + spare_bytes > ring_end_) refresh();
  return end + spare_bytes <= ring_end_;
}

Code RingRoom::admit(Offset end, uint32_t entries) {
  if (end <= sure_end_) return Code::ok;
  refresh();
  return end + headroom_bytes() <= ring_end_ ? standbys_.ask(end, entries) : Code::again;
}

}  // namespace caisson::replication
