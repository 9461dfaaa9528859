// SPDX-License-Identifier: BSD-3-Clause
// Finds out how far the log of a replica that was given up is that of a running member. Only the
// survivor of a takeover notes where it went on, and only for its last one.
#pragma once

#include "core/log/log_state.hpp"
#include "tools/shared/log_client.hpp"
#include "tools/shared/status.hpp"

namespace caisson::tools {

// The last position that is known to be in both logs, or else the own trim point. One less than
// that: they differ there already.
Result<Position> last_shared(const log::LogState& own, LogClient& member, const LogStatus& theirs);

}  // namespace caisson::tools
