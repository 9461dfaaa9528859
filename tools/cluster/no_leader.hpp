// SPDX-License-Identifier: BSD-3-Clause
// The reason why a log has no leader, as far as its replicas know.
#pragma once

#include <string>
#include <vector>

#include "tools/shared/status.hpp"

namespace caisson::tools {

// One line for each replica that cannot take part, with its answer, and the remedy if it is known.
// `log` is one of the cluster's logs.
std::string why_no_leader(const Cluster& cluster, const std::vector<ReplicaReport>& reports,
                          const std::string& log);

}  // namespace caisson::tools
