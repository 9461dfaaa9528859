// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench metrics`: what it costs the appends to read the metrics of all replicas.
#pragma once

#include <filesystem>
#include <functional>
#include <nlohmann/json.hpp>
#include <vector>

#include "bench/harness/media.hpp"
#include "bench/harness/samples.hpp"

namespace caisson::bench {

struct MetricsRunOptions {
  std::filesystem::path directory;
  Media media{};
  uint32_t replicas = 3;
  uint32_t logs = 1;
  uint64_t ring_bytes = 16ull << 20;
  uint32_t every_ms = 1000;
  uint32_t rounds = 30;
};

struct MetricsRunResult {
  MetricsRunOptions options;
  // Appends in a second, as the mean of all rounds.
  double rate = 0;
  double rate_unread = 0;
  std::vector<double> ratios;  // of the two rates in each round, ascending
  Percentiles read;            // the processor time of Engine::metrics() at the leader
  uint64_t text_bytes = 0;

  double ratio_at(double quantile) const {
    return ratios[static_cast<size_t>(quantile * static_cast<double>(ratios.size()))];
  }
};

Result<MetricsRunResult> run_metrics(const MetricsRunOptions& options,
                                     const std::function<void(const std::string&)>& progress);
nlohmann::ordered_json to_json(const MetricsRunResult& result);

}  // namespace caisson::bench
