// SPDX-License-Identifier: BSD-3-Clause
// The metrics of mirrors. Their names and labels are released; docs/operate/monitoring.md lists
// them.
#pragma once

#include <span>
#include <string>

#include "caisson/mirror_status.hpp"
#include "core/metrics/exposition.hpp"

namespace caisson::metrics {

struct MirrorsOfLog {
  std::string_view log;
  std::span<const monitoring::MirrorLag> mirrors;
};
// The lag of the mirrors that copy from a node.
void write_lags(Exposition& out, std::span<const MirrorsOfLog> logs);

// All that a mirror says of itself.
std::string text_of(const monitoring::MirrorStatus& status);

}  // namespace caisson::metrics
