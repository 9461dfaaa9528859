// SPDX-License-Identifier: BSD-3-Clause
// Measures one node at two lengths of its history: its start, its memory, and its readers. No
// segment is in the kernel's cache when a measurement begins.
#pragma once

#include <filesystem>
#include <functional>
#include <vector>

#include "bench/harness/samples.hpp"
#include "caisson/log.hpp"

namespace caisson::bench {

struct HistoryOptions {
  uint64_t bytes = uint64_t{1} << 30;  // the longer history; the shorter one has a tenth of it
  uint64_t payload_bytes = 1024;
};

struct HistoryRow {
  uint64_t history_bytes = 0;
  double start_ns = 0;  // from Engine::open() to the first entry of the log
  uint64_t resident_bytes = 0;
  Percentiles by_position;  // from subscribe() to the first entry
  Percentiles by_time;      // the same after position_at()
  double read_bytes_per_s = 0;
  double bare_read_bytes_per_s = 0;
};

Result<std::vector<HistoryRow>> run_history(
    const std::filesystem::path& disk, uint64_t ring_bytes, const HistoryOptions& options,
    const std::function<void(const std::string&)>& progress);

// Waits until the archive of this replica has flushed `last`. timed_out.
Result<void> await_archive(const Log& log, Position last);

}  // namespace caisson::bench
