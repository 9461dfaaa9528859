// SPDX-License-Identifier: BSD-3-Clause
// A follower of a cluster benchmark. It replicates, hands leadership over to replica 1, and lends
// memory to the bare loop: writes of as many bytes without a log.
#pragma once

#include <cstdint>
#include <string>

#include "caisson/options.hpp"
#include "caisson/types.hpp"

namespace caisson::bench {

// Options of the program's hidden commands that the benchmark runs on hosts.
struct HostOptions {
  std::string configuration;
  uint16_t port = 0;  // on which followers listen for the leader
  std::string secret;
  std::string scratch;          // memory of the bare loop
  bool scratch_device = false;  // … is a devdax device
  std::string task;             // JSON: see agents/roles.cpp
  // For the leader only.
  std::string points;     // JSON: see cluster_leader.cpp
  std::string followers;  // JSON: a list of [host, port]
  std::string samples;    // directory
  std::string numa = "any";
  std::string poller = "inline";
};

// Creates the replica, runs it until SIGTERM, and then removes it. Returns an exit code.
int run_cluster_follower(const HostOptions& options);

// Creates the replica of a configuration.
Result<EngineOptions> make_replica(const std::string& configuration);
// Erases the replica's regions on devices. Region files are removed with their directory.
Result<void> unmake_replica(const EngineOptions& options);

}  // namespace caisson::bench
