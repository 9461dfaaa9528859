// SPDX-License-Identifier: BSD-3-Clause
// The facts about an RDMA adapter in sysfs.
#pragma once

#include <filesystem>

#include "bench/agents/agent.hpp"

namespace caisson::bench::agents {

// `adapter` is its directory. Facts that the driver does not give are left out.
Json adapter_facts(const std::filesystem::path& adapter, unsigned port);
// The later facts, with only the counters that have grown, and by how much.
Json facts_since(const Json& before, Json after);
std::string facts_text(const Json& facts);

}  // namespace caisson::bench::agents
