// SPDX-License-Identifier: BSD-3-Clause
// How long flushes and round trips take here, and the time limits that follow from them.
#pragma once

#include <cstdint>
#include <filesystem>
#include <vector>

#include "tools/doctor/doctor.hpp"

namespace caisson::tools {

// Judges the time limits of a node. The two times are the slow ends of what was measured.
Finding limits_finding(const EngineOptions& node, uint64_t round_trip_ns, uint64_t flush_ns);

// Measures the disk of `directory`, if it lies on one, and the way to each peer of `node`. Takes
// some seconds at most. `node` is null unless a node's file is examined.
void examine_times(std::vector<Finding>& findings, const std::filesystem::path& directory,
                   const EngineOptions* node);

}  // namespace caisson::tools
