// SPDX-License-Identifier: BSD-3-Clause
// The term of each position of a log, and the point where two logs diverge. Term and position
// identify an entry; the chain proves integrity only (P14).
#pragma once

#include <optional>
#include <vector>

#include "caisson/types.hpp"
#include "core/control/messages.hpp"
#include "core/log/log_state.hpp"

namespace caisson::replication {

struct History {
  log::Cursor trim;  // nothing at or below it is held
  log::Cursor tail;
  std::vector<control::Epoch> epochs;  // of trim+1 … tail, ascending

  Term term_at(Position p) const;        // 0 if not held
  Position run_start(Position p) const;  // first held position of p's term
};

History history_of(const log::LogState& state);

// True if the parts fit together. A history that a peer sends is checked before it is used.
bool consistent(const History& history);

// The last position at which both logs hold the same entry. Nothing if one log was trimmed beyond
// it. The shorter log can then only start over after the trim point of the other
// (control::Rebase).
std::optional<Position> last_common(const History& a, const History& b);

// True if the log ends in the view of its founders, or in the one that adds the region ids. No
// leader has served since the log was created, restored or recovered, because its term-start entry
// would follow.
bool is_founding(const control::SealReply& reply);
bool is_founding(const log::LogState& state);

}  // namespace caisson::replication
