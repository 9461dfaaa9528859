// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench transfer`: hands the lead over under load, again and again. Times each transfer
// from the call to the first append that the new leader acknowledges.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "bench/harness/media.hpp"
#include "bench/harness/samples.hpp"
#include "caisson/types.hpp"

namespace caisson::bench {

struct TransferRunOptions {
  std::filesystem::path directory;
  Media media;
  uint32_t rounds = 100;
  uint32_t replicas = 3;
  uint64_t ring_bytes = 256ull << 20;
  // Real-time priority of pollers; 0: ordinary threads. Empty: as 0.
  std::optional<uint32_t> poller_priority;
};

struct TransferRunResult {
  TransferRunOptions options;
  Percentiles latency;
  std::vector<uint64_t> latencies_ns;
  uint64_t refused = 0;  // the successor was not up to date; the round was repeated
  uint64_t acknowledged = 0;
};

Result<TransferRunResult> run_transfer(const TransferRunOptions& options,
                                       const std::function<void(const std::string&)>& progress);
nlohmann::ordered_json to_json(const TransferRunResult& result);

}  // namespace caisson::bench
