// SPDX-License-Identifier: BSD-3-Clause
// The reasons for which a node with the fabric `verbs` would not start on this machine.
#pragma once

#include "tools/doctor/doctor.hpp"

namespace caisson::tools {

struct Pinning {
  uint64_t limit_bytes = UINT64_MAX;  // of locked memory, for this process
  bool files_in_memory = true;        // the data directory is on tmpfs or hugetlbfs
};
Pinning pinning_here(const std::filesystem::path& directory);

// Whether an adapter may pin the node's rings.
Finding rings_finding(const EngineOptions& node, const Pinning& pinning);
// Opens the adapter as the node does.
Finding own_adapter_finding(const VerbsOptions& verbs);

}  // namespace caisson::tools
