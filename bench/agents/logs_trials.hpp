// SPDX-License-Identifier: BSD-3-Clause
// Trials with whole nodes. Each agent can `start`, `kill`, `pause` and `resume` a LogsNode, and
// passes other steps on to it.
#pragma once

#include "bench/agents/agent.hpp"

namespace caisson::bench::agents {

struct LogsPlan {
  size_t logs = 1;
  uint64_t round_trip_us = 0;
};

// Measures each point on all logs at once, with their leaders on the hosts in turn. Rates are sums,
// and latencies those of the slowest log.
Json measure_spread(const std::vector<Agent>& agents, const LogsPlan& plan, const Json& points);

// In each round another host leads all logs, and is once killed and once paused. Returns as
// check_pair() does.
Json check_failover(const std::vector<Agent>& agents, const LogsPlan& plan, uint64_t rounds);

}  // namespace caisson::bench::agents
