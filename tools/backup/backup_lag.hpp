// SPDX-License-Identifier: BSD-3-Clause
// Finds out whether a backup would be current: whether its replicas have all entries that were
// committed when the command began, and the catalogue of that moment (R65).
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "tools/backup/backup_making.hpp"

namespace caisson::tools {

struct Lag {
  std::string log;  // empty: the catalogue
  Error why;        // not_yet: the replica is behind · no_quorum: nothing shows that it is not
};

// Waits up to `timeout` for replicas that catch up, and returns the lags that are left.
Result<std::vector<Lag>> await_current(const BackupSource& source, const std::vector<LostLog>& lost,
                                       std::chrono::milliseconds timeout);

}  // namespace caisson::tools
