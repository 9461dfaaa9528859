// SPDX-License-Identifier: BSD-3-Clause
// The cost of two mirrors and a far standby to the voters. Two clusters take turns: one has them,
// and one has not.
#pragma once

#include "bench/mirrors/made_network.hpp"
#include "bench/mirrors/mirrors_run.hpp"

namespace caisson::bench {

inline constexpr size_t kCostHosts = 8;  // the first ones of the network; they must not be shaped

Result<VotersCost> measure_voters_cost(MadeNetwork& network, const MirrorsRunOptions& options,
                                       const std::filesystem::path& scratch);

}  // namespace caisson::bench
