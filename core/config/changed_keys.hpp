// SPDX-License-Identifier: BSD-3-Clause
// Compares two configurations of a node.
#pragma once

#include <set>
#include <string>

#include "caisson/options.hpp"

namespace caisson::config {

// Such as "poller.idle" and "log[id = 1].slow"; "peer[id = 4]" if only one of them has that table.
std::set<std::string> changed_keys(const EngineOptions& before, const EngineOptions& after);

}  // namespace caisson::config
