// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench client`: appends through the client library to three nodes of this machine (R48).
#pragma once

#include "bench/client/client_crowd.hpp"
#include "bench/harness/samples.hpp"

namespace caisson::bench {

struct ClientRunOptions {
  std::filesystem::path directory;
  double seconds = 3;  // of each measurement
  uint32_t clients = 1000;
  std::string redis;  // the program; empty: Redis is not measured
  std::string history;
  std::string only;  // "small", "large" or "crowd"; empty: all three parts

  bool has(std::string_view part) const { return only.empty() || only == part; }
};

struct ClientRunResult {
  ClientRunOptions options;
  Percentiles append;
  Percentiles tls;
  std::optional<Percentiles> redis;
  double pipelined_per_s = 0;
  double embedded_per_s = 0;
  double large_bytes_per_s = 0;
  double tls_bytes_per_s = 0;
  std::string tls_group;
  CrowdResult crowd;
};

// Makes a cluster of nodes for clients, and starts it. The caller removes `cluster`, also after an
// error.
Result<void> start_nodes(tools::ClusterShape shape, tools::Cluster& cluster);

Result<ClientRunResult> run_client(const ClientRunOptions& options,
                                   const std::function<void(const std::string&)>& progress);
nlohmann::ordered_json to_json(const ClientRunResult& result);

}  // namespace caisson::bench
