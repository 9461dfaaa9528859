// SPDX-License-Identifier: BSD-3-Clause
// The checks of `bench qualify` for one writer and one target, whose agents have a PairEnd each.
#pragma once

#include <array>

#include "bench/agents/agent.hpp"

namespace caisson::bench::agents {

inline constexpr uint64_t kStreamWindowBytes = uint64_t{1} << 20;  // under way at most

inline constexpr uint64_t kQualifyRingBytes = uint64_t{8} << 20;
// The others mean nothing if the first one fails.
inline constexpr std::array<const char*, 6> kPairChecks{"path",     "fencing", "stale_writers",
                                                        "ordering", "sleep",   "times"};

struct PairPlan {
  size_t writer = 0;  // indexes of agents
  size_t target = 1;
  uint64_t rounds = 0;  // revocations; the other checks take multiples
  uint64_t round_trip_us = 0;
  uint64_t serial = 0;  // higher for each check with the same agents
};

// Returns `passed` and the figures. A failure adds `found` and `cure`, and throws nothing.
Json check_pair(const std::vector<Agent>& agents, const PairPlan& plan, std::string_view check);

}  // namespace caisson::bench::agents
