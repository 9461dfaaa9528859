// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench member`: measures how a steady load of appends slows down while an empty replica
// is caught up over a full ring, and while members come and go.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "bench/harness/report.hpp"

namespace caisson::bench {

struct MemberRunOptions {
  std::filesystem::path directory;
  std::filesystem::path samples;  // where the raw samples and the result go
  uint32_t replicas = 3;          // one more is caught up
  uint64_t payload_bytes = 64;
  uint64_t appends_per_s = 0;  // 0: each append follows when the one before is acknowledged
  uint64_t ring_bytes = 1ull << 30;
  uint32_t rounds = 3;    // catch-ups of a replica whose region was destroyed
  uint32_t changes = 10;  // rounds of a voter and a learner that come and go
  double seconds = 2;     // without any change, before each catch-up
};

Result<Json> run_member(const MemberRunOptions& options, const ShowProgress& progress);
std::string member_text(const Json& result);

}  // namespace caisson::bench
