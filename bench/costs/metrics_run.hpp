// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench metrics`: what it costs the appends to read the metrics of all replicas.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "bench/harness/media.hpp"
#include "bench/harness/report.hpp"

namespace caisson::bench {

struct MetricsRunOptions {
  std::filesystem::path directory;
  Media media;
  uint32_t replicas = 3;
  uint32_t logs = 1;
  uint64_t ring_bytes = 16ull << 20;
  uint32_t every_ms = 1000;
  uint32_t rounds = 30;
};

Result<Json> run_metrics(const MetricsRunOptions& options, const ShowProgress& progress);
std::string metrics_text(const Json& result);

}  // namespace caisson::bench
