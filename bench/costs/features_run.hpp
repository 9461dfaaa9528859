// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench features`: measures the cost of deduplication, durability and views, each and
// together. One leader in this process runs all combinations, in slices that take turns.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "bench/harness/report.hpp"

namespace caisson::bench {

struct FeaturesRunOptions {
  std::filesystem::path directory;
  uint32_t replicas = 3;
  uint64_t payload_bytes = 64;
  uint32_t inflight = 256;
  uint64_t ring_bytes = 64ull << 20;
  double seconds = 5;
};

Result<Json> run_features(const FeaturesRunOptions& options, const ShowProgress& progress);
std::string features_text(const Json& result);

}  // namespace caisson::bench
