// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench load`: offers appends at fixed times, from a tenth of the leader's capacity to
// three times the capacity (S23). An append that finds too many others waiting is given up.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "bench/harness/samples.hpp"
#include "bench/harness/verified_rate.hpp"
#include "caisson/types.hpp"

namespace caisson::bench {

struct LoadRunOptions {
  std::filesystem::path directory;
  uint32_t replicas = 3;
  uint64_t payload_bytes = 64;
  uint64_t ring_bytes = 64ull << 20;
  double seconds = 1;  // of each load
  std::vector<uint32_t> percents{10, 25, 50, 75, 90, 100, 125, 150, 200, 300};
};

struct OfferedLoad {
  uint32_t percent = 0;  // of the capacity
  uint64_t offered = 0;  // appends that were due
  uint64_t taken = 0;    // acknowledged
  uint64_t shed = 0;     // given up, because kBacklogMax others were waiting already
  double span_s = 0;
  VerifiedRate verified;  // of the acknowledged ones
  Percentiles latency;    // of acknowledged appends, from the time when they were due
  double offered_per_s() const { return static_cast<double>(offered) / span_s; }
  double taken_per_s() const { return verified.per_s(); }
};

struct LoadRunResult {
  static constexpr uint64_t kBacklogMax = 4096;

  LoadRunOptions options;
  double capacity_per_s = 0;  // with 512 appends outstanding all the time
  std::vector<OfferedLoad> loads;
  std::string persistence;
  // The lowest rate of all loads at and above the capacity, divided by the capacity.
  double plateau() const;
};

Result<LoadRunResult> run_load(const LoadRunOptions& options,
                               const std::function<void(const std::string&)>& progress);
nlohmann::ordered_json to_json(const LoadRunResult& result);

}  // namespace caisson::bench
