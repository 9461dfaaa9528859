// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench tcp`: appends to three nodes that talk TCP over loopback, with or without disks,
// in turns with the floor of each load.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "bench/harness/report.hpp"
#include "caisson/options.hpp"

namespace caisson::bench {

struct TcpLoad {
  uint64_t payload_bytes = 64;
  uint32_t inflight = 1;
  uint32_t batch = 1;
};

struct TcpRunOptions {
  std::filesystem::path directory;
  PersistenceMode persistence = PersistenceMode::emulated;
  bool plain = false;  // without TLS
  bool floor = true;
  bool archive = true;  // only with disks, as `cluster init` has it
  bool archives() const { return archive && persistence == PersistenceMode::disk; }
  uint32_t logs = 1;  // the others stay quiet
  uint64_t ring_bytes = 64ull << 20;
  double seconds = 5;  // of each load, and again of its floor
  std::vector<TcpLoad> loads{{64, 1}, {64, 1024}, {65'536, 64}};
};

// unsupported: disks are wanted, and the directory is on none · not_leader: there was an election
// · no_quorum: a follower has lost its vote, or lacks entries.
Result<Json> run_tcp(const TcpRunOptions& options, const ShowProgress& progress);
std::string tcp_text(const Json& result);

}  // namespace caisson::bench
