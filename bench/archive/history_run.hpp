// SPDX-License-Identifier: BSD-3-Clause
// Measures one node at two lengths of its history: its start, its memory, and its readers. No
// segment is in the kernel's cache when a measurement begins.
#pragma once

#include <filesystem>

#include "bench/harness/report.hpp"
#include "caisson/log.hpp"

namespace caisson::bench {

struct HistoryOptions {
  uint64_t bytes = uint64_t{1} << 30;  // the longer history; the shorter one has a tenth of it
  uint64_t payload_bytes = 1024;
};

// Returns a row for each length.
Result<Json> run_history(const std::filesystem::path& disk, uint64_t ring_bytes,
                         const HistoryOptions& options, const ShowProgress& progress);

// Waits until the archive of this replica has flushed `last`. timed_out.
Result<void> await_archive(const Log& log, Position last);

}  // namespace caisson::bench
