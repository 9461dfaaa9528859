// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench archive`: what archives cost the appends, and how a long history is read.
#pragma once

#include <filesystem>
#include <string>

#include "bench/archive/history_run.hpp"
#include "bench/harness/report.hpp"
#include "caisson/options.hpp"

namespace caisson::bench {

struct ArchiveRunOptions {
  std::filesystem::path directory = "/var/tmp";  // on the disk of the archives
  PersistenceMode persistence = PersistenceMode::emulated;
  uint64_t ring_bytes = 64ull << 20;
  double seconds = 5;
  HistoryOptions history;
};

Result<Json> run_archive(const ArchiveRunOptions& options, const ShowProgress& progress);
std::string archive_text(const Json& result);

}  // namespace caisson::bench
