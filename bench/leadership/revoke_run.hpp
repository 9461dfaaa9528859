// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench revoke`: measures how long an RDMA adapter needs to revoke and to grant a writer's
// rights to a ring, in each way that it offers.
#pragma once

#include <cstdint>
#include <string>

#include "bench/harness/report.hpp"

namespace caisson::bench {

struct RevokeRunOptions {
  std::string address;  // as in caisson::VerbsOptions; if both are empty: the first adapter
  std::string device;
  uint64_t region_bytes = 64ull << 20;
  uint32_t rounds = 1000;  // of each way
};

// Codes as Device::open(). internal: an adapter accepted a write after a revocation.
Result<Json> run_revoke(const RevokeRunOptions& options, const ShowProgress& progress);
std::string revoke_text(const Json& result);

}  // namespace caisson::bench
