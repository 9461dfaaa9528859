// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench reads`: measures each way to read, on the leader and on a follower, beside the
// stale read of the same entry.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "bench/harness/report.hpp"

namespace caisson::bench {

struct ReadsRunOptions {
  std::filesystem::path directory;
  uint32_t replicas = 3;
  uint64_t payload_bytes = 64;
  uint64_t ring_bytes = 64ull << 20;
  uint64_t rounds = 2000;  // of each way
};

Result<Json> run_reads(const ReadsRunOptions& options, const ShowProgress& progress);
std::string reads_text(const Json& result);

}  // namespace caisson::bench
