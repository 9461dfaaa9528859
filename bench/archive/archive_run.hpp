// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench archive`: what archives cost the appends, and how a long history is read.
#pragma once

#include <filesystem>
#include <functional>
#include <nlohmann/json.hpp>

#include "bench/archive/history_run.hpp"
#include "bench/harness/samples.hpp"
#include "caisson/options.hpp"

namespace caisson::bench {

struct ArchiveRunOptions {
  std::filesystem::path directory = "/var/tmp";  // on the disk of the archives
  PersistenceMode persistence = PersistenceMode::emulated;
  uint64_t ring_bytes = 64ull << 20;
  double seconds = 5;
  HistoryOptions history;
};

struct ArchiveRunResult {
  ArchiveRunOptions options;
  Percentiles latency;
  Percentiles latency_without;
  uint32_t writers = 0;    // the files to which each entry goes
  double bytes_per_s = 0;  // of entries, into each of them
  double bare_bytes_per_s = 0;
  std::vector<HistoryRow> history;
};

Result<ArchiveRunResult> run_archive(const ArchiveRunOptions& options,
                                     const std::function<void(const std::string&)>& progress);
nlohmann::ordered_json to_json(const ArchiveRunResult& result);

}  // namespace caisson::bench
