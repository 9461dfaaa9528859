// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench cluster`: measures appends on separate machines. For comparison it measures writes
// without a log from the same process (the bare loop), and ib_write_bw and ib_write_lat between the
// same machines.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "bench/hosts/hosts_file.hpp"
#include "caisson/types.hpp"

namespace caisson::bench {

struct ClusterRunOptions {
  HostsFile hosts;
  std::vector<uint32_t> replicas;  // numbers of hosts to use; empty: all of them
  std::vector<uint64_t> sizes{64, 4096, 65'536};
  std::vector<uint32_t> batches{1};
  std::vector<uint32_t> inflight{1, 64};
  std::vector<std::string> durabilities{"persisted"};
  std::vector<std::string> numa{"any"};  // where the leader's thread runs: any, near, far
  double seconds = 2;                    // of each point
  uint64_t ring_bytes = 64ull << 20;
  double lose_percent = 0;  // above 0: each point is also measured while so many frames are lost
  std::string poller = "inline";                // of the leader; or "default"
  std::vector<double> offered{10, 50, 75, 90};  // percentages of a point's full rate
  uint32_t logs = 1;       // above 1: each point is also measured on so many logs at once
  uint32_t failovers = 0;  // rounds
  bool perftest = true;
  std::filesystem::path out;  // raw samples, output of the hosts, configurations, result.json
};

// The measurements, as they are written to result.json and drawn. docs/operate/measuring.md
// lists the members.
using ClusterRunResult = nlohmann::ordered_json;

// Code::io, timed_out: a host could not be used; the message has its name and the end of its log.
// Before the return, all processes on the hosts are ended and all files removed, if the hosts
// answer.
Result<ClusterRunResult> run_cluster(const ClusterRunOptions& options,
                                     const std::function<void(const std::string&)>& progress);

// One sentence about a point that was also measured with lost frames.
std::string loss_text(const ClusterRunResult& point);
// The same about a point on several logs.
std::string spread_text(const ClusterRunResult& point);
// One page that loads nothing from elsewhere.
std::string cluster_page(const ClusterRunResult& result);

}  // namespace caisson::bench
