// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/inline_run.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace caisson::engine {

void InlineRun::begin(Lane& lane, const EntryIdentity& next, uint32_t entries_max) {
  end();
  ticket_ = lane.next_ticket();
  // The tags of a run are consecutive, so it ends before the tickets wrap.
  entries_left_ = std::min({entries_max, UINT32_MAX - ticket_, replica_.run_room(next)});
  if (entries_left_ == 0) return;
  lane_ = &lane;
  identity_ = next;
  left_at_submit_ = entries_left_;
}

void InlineRun::submit() {
  const uint32_t count = std::exchange(left_at_submit_, entries_left_) - entries_left_;
  if (count == 0) return;
  [[maybe_unused]] const Code code =
      replica_.submit_run(identity_, lane_->tag_of(ticket_), count, buffer_);
  assert(code == Code::ok && "the replica was changed while a run was open");
  buffer_.clear();
  ticket_ += count;
  identity_.sequence += count;
}

}  // namespace caisson::engine
