// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench failover` kills the leader under load, again and again, and `caisson bench
// transfer` hands the lead over. Both time each round to the first append of the next leader.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "bench/harness/report.hpp"
#include "bench/leadership/node_loads.hpp"

namespace caisson::bench {

struct SuccessionOptions {
  std::filesystem::path directory;
  Media media;
  uint32_t rounds = 30;
  uint32_t replicas = 3;
  uint64_t ring_bytes = 256ull << 20;
  uint64_t suspect_after_us = 0;  // 0: the default of a node's configuration
  uint64_t idle_ms = 0;           // time without appends before the leader is killed
  // Real-time priority of pollers; 0: ordinary threads. Empty: first 0, and then 1 if that is
  // allowed.
  std::optional<uint32_t> poller_priority;
};

Result<Json> run_failover(const SuccessionOptions& options, const ShowProgress& progress);
Result<Json> run_transfer(const SuccessionOptions& options, const ShowProgress& progress);
std::string succession_text(const Json& result);

// Plays all rounds on these nodes. Returns the fields that only this benchmark has, and the times
// of the rounds as `latencies_ns`.
using PlayRounds = std::function<Result<Json>(NodeLoads&)>;
// Calls `play` with new nodes, for each priority.
Result<Json> run_succession(const char* benchmark, const SuccessionOptions& options,
                            const ShowProgress& progress, const PlayRounds& play);

}  // namespace caisson::bench
