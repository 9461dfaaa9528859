// SPDX-License-Identifier: BSD-3-Clause
// The lag of mirrors, as `status` and `mirror status` show it.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "caisson/status.hpp"
#include "tools/shared/status.hpp"

namespace caisson::tools {

// The latest report of each mirror that any replica has, by name.
std::vector<monitoring::MirrorLag> mirrors_of(const std::vector<ReplicaReport>& reports,
                                              const std::string& log);
Json lags_object(std::span<const monitoring::MirrorLag> mirrors);
void print_lags(std::span<const monitoring::MirrorLag> mirrors);

}  // namespace caisson::tools
