// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/appends/inline_run.hpp"

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"

namespace caisson::engine {

void InlineRun::begin(Lane& lane, const EntryIdentity& next, uint32_t entries_max) {
  end();
  ticket_ = lane.next_ticket();
  entries_left_ = std::min(entries_max, replica_.room(next, kPayloadMax));
  if (entries_left_ == 0) return;
  lane_ = &lane;
  identity_ = next;
}

void InlineRun::submit() {
  const uint32_t count = std::exchange(count_, 0);
  if (count == 0) return;
  const replication::Taken taken =
      replica_.submit({identity_, std::span(payloads_).first(count), lane_->tag_of(ticket_)});
  CAISSON_INVARIANT(taken.count == count,
                    "a replica takes all entries for which it has promised room");
  used_ = 0;
  ticket_ += count;
  identity_.sequence += count;
}

}  // namespace caisson::engine
