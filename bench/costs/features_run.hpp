// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench features`: measures the cost of deduplication, durability and views, each and
// together. One leader in this process runs all combinations, in slices that take turns.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "caisson/types.hpp"

namespace caisson::bench {

struct FeaturesRunOptions {
  std::filesystem::path directory;
  uint32_t replicas = 3;
  uint64_t payload_bytes = 64;
  uint32_t inflight = 256;
  uint64_t ring_bytes = 64ull << 20;
  double seconds = 5;
};

struct FeatureSet {
  std::string name;
  bool identified = false;  // client, incarnation and sequence, each checked; else client 0
  Durability durability = Durability::volatile_;
  bool in_view = false;         // only if a certain view is in force
  std::vector<double> rates{};  // appends a second, of every slice
  double median_rate() const;
};

struct FeaturesRunResult {
  FeaturesRunOptions options;
  std::vector<FeatureSet> sets;  // the first one has no feature, the last one has all
  std::string persistence;
  // The share of the throughput that all features together cost: the median of all rounds.
  double cost() const;
};

Result<FeaturesRunResult> run_features(const FeaturesRunOptions& options,
                                       const std::function<void(const std::string&)>& progress);
nlohmann::ordered_json to_json(const FeaturesRunResult& result);

}  // namespace caisson::bench
