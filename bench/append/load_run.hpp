// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench load`: offers appends at fixed times, from a tenth of the leader's capacity to
// three times the capacity. An append that finds too many others waiting is given up.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "bench/harness/report.hpp"

namespace caisson::bench {

struct LoadRunOptions {
  std::filesystem::path directory;
  uint32_t replicas = 3;
  uint64_t payload_bytes = 64;
  uint64_t ring_bytes = 64ull << 20;
  double seconds = 1;  // of each load
  std::vector<uint32_t> percents{10, 25, 50, 75, 90, 100, 125, 150, 200, 300};
};

Result<Json> run_load(const LoadRunOptions& options, const ShowProgress& progress);
std::string load_text(const Json& result);

}  // namespace caisson::bench
