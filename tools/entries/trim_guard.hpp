// SPDX-License-Identifier: BSD-3-Clause
// Keeps `trim` from dropping the only snapshot of a map, a lock or another recipe (R72).
#pragma once

#include "tools/shared/cluster.hpp"

namespace caisson::tools {

// held: the log is a recipe's, and no whole snapshot follows `through`.
Result<void> expect_snapshot_after(const Cluster& cluster, const std::string& log,
                                   Position through);

}  // namespace caisson::tools
