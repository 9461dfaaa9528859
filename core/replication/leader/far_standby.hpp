// SPDX-License-Identifier: BSD-3-Clause
// Decides whether a new leader may build on what its predecessor has said about a far standby
// (R56).
#pragma once

#include "core/control/messages.hpp"
#include "core/log/view_format.hpp"

namespace caisson::replication {

// A standby that holds the view at `view_position` has got only committed entries since, if it is
// far from every voter that may have led. Any other may hold entries that the new leader lacks.
inline bool has_trailed(const control::StandbyHolds& said, const log::Membership& view,
                        Position view_position, ReplicaSet far) {
  return view.settled() && (view.electors() & far).empty() &&
         (view.standbys & far).has(said.standby) && said.birth == view.births[said.standby.value] &&
         said.position >= view_position;
}

}  // namespace caisson::replication
