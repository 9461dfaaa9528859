// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench append`: measures appends with the default options, and then with an inline
// poller. Each is one run without a pause. The floor (floor.hpp) is measured before and after each.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "bench/harness/report.hpp"

namespace caisson::bench {

struct AppendRunOptions {
  std::filesystem::path directory;  // regions of the log and of the floor
  std::filesystem::path samples;    // where the raw samples go
  uint32_t replicas = 3;
  uint64_t payload_bytes = 64;
  uint32_t inflight = 1;  // 1: synchronous; more: pipelined
  uint32_t batch = 1;     // entries of one atomic append
  Durability durability = Durability::persisted;
  uint64_t ring_bytes = 64ull << 20;
  bool default_poller = true;
  bool inline_poller = true;
  bool pinned_pollers = false;  // by the default, and by the user
  double seconds = 5;           // of each of the two
  uint64_t laps_min = 10;       // continues after `seconds` until the ring was lapped this often
  uint64_t counted_appends = 1'000'000;  // of the phase that counts system calls and allocations
};

Result<Json> run_append(const AppendRunOptions& options, const ShowProgress& progress);

// The runs of a result, each with a `title`. The default poller is the first.
Json append_runs(const Json& result);
// One page that loads nothing from elsewhere.
std::string append_page(const Json& result);
std::string append_text(const Json& result);

}  // namespace caisson::bench
