// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench tcp`: appends to three nodes that talk TCP over loopback, with or without disks,
// in turns with the floor of each load.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "bench/harness/samples.hpp"
#include "bench/harness/verified_rate.hpp"
#include "caisson/options.hpp"
#include "caisson/types.hpp"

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

// The best figures of all ways that bound a load.
struct TcpRowFloor {
  std::string what;
  std::optional<Percentiles> latency;  // only with one append outstanding
  double appends_per_s = 0;
};

struct TcpRow {
  TcpLoad load;
  Percentiles latency;
  VerifiedRate rate;
  uint64_t stalls = 0;
  std::optional<TcpRowFloor> floor;
};

struct TcpRunResult {
  TcpRunOptions options;
  std::vector<TcpRow> rows;
  // Beyond the ring, after the last load. The leader's process is this one.
  uint64_t leader_resident_bytes = 0;
  std::vector<uint64_t> follower_resident_bytes;
};

// unsupported: disks are wanted, and the directory is on none · not_leader: there was an election ·
// no_quorum: a follower has lost its vote, or lacks entries.
Result<TcpRunResult> run_tcp(const TcpRunOptions& options,
                             const std::function<void(const std::string&)>& progress);
nlohmann::ordered_json to_json(const TcpRunResult& result);

}  // namespace caisson::bench
