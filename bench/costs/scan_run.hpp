// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench scan`: measures how fast recovery reads a full ring, beside the checksum alone on
// the same bytes.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "bench/harness/report.hpp"

namespace caisson::bench {

struct ScanRunOptions {
  std::filesystem::path directory;
  uint64_t payload_bytes = 64;
  uint64_t ring_bytes = 256ull << 20;
  uint32_t repetitions = 7;
};

Result<Json> run_scan(const ScanRunOptions& options, const ShowProgress& progress);
std::string scan_text(const Json& result);

}  // namespace caisson::bench
