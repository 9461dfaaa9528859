// SPDX-License-Identifier: BSD-3-Clause
// A replica that runs, but is no member of a log: a spare, or one that was removed.
#pragma once

#include "tools/shared/status.hpp"

namespace caisson::tools {

// True if the leader's view lacks the replica. One that was removed while it was away is not told.
bool goes_on_without(const std::vector<ReplicaReport>& cluster, const std::string& log,
                     ReplicaId id);

// For a command that reads from a named replica, whose copy looks like that of an idle log. Returns
// true if it has warned.
bool warn_if_outside(const Cluster& cluster, const std::string& log, ReplicaId id);

}  // namespace caisson::tools
