// SPDX-License-Identifier: BSD-3-Clause
// The leader guards a log whose owner has declared itself. A recipe that was stored by an earlier
// release has not done so yet, so `trim` looks at the entries of a log without an owner (R72).
#pragma once

#include "tools/shared/cluster.hpp"

namespace caisson::tools {

// held: the log is a recipe's, and no whole snapshot follows `through`.
Result<void> expect_snapshot_after(const Cluster& cluster, const std::string& log,
                                   Position through);

}  // namespace caisson::tools
