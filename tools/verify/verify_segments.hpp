// SPDX-License-Identifier: BSD-3-Clause
// Judges the segments of an archive without changing a byte. Their node may run meanwhile.
#pragma once

#include "tools/verify/verify.hpp"

namespace caisson::tools {

struct SegmentsReport {
  Verdict verdict = Verdict::sound;
  std::vector<std::string> findings;
  LogIdentity log;
  uint64_t segments = 0;
  Position first;
  Position last;
  uint64_t entries = 0;
  uint64_t data_entries = 0;
  uint64_t payload_bytes = 0;
};

// True for the file of a segment, and for the directory of an archive.
bool names_segments(const std::filesystem::path& path);

// Reads the entries from `from` on. `visit` as for examine_log(). not_found · wrong_cluster ·
// wrong_version · denied.
Result<SegmentsReport> examine_segments(const std::filesystem::path& path, Position from = {},
                                        const Visit& visit = {});

}  // namespace caisson::tools
