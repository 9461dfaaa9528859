// SPDX-License-Identifier: BSD-3-Clause
// Three replicas of a RocksDB below one directory, joined by shared memory or TCP on loopback.
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include "bench/harness/free_ports.hpp"
#include "caisson/recipes/rocksdb.hpp"

namespace caisson::bench {

struct LocalCluster {
  static constexpr int kReplicas = 3;

  Result<void> choose_ports() { return choose_free_ports(ports); }

  std::string region_directory(int id) const {
    return directory + "/replica-" + std::to_string(id);
  }
  std::string files_directory(int id) const { return directory + "/rocksdb-" + std::to_string(id); }

  EngineOptions options(int id) const {
    EngineOptions options;
    options.cluster.fill(0x52);
    options.replica = ReplicaId{static_cast<uint8_t>(id)};
    options.directory = region_directory(id);
    options.listen_port = ports[static_cast<size_t>(id - 1)];
    for (uint8_t peer = 1; peer <= kReplicas; ++peer) {
      options.peers.push_back(
          {ReplicaId{peer}, "127.0.0.1", ports[peer - 1U], region_directory(peer)});
    }
    options.tls.enabled = false;
    options.persistence = on_disks ? PersistenceMode::disk : PersistenceMode::emulated;
    if (on_disks) options.choose_fabric(FabricKind::tcp);
    options.logs.resize(1);
    options.logs[0].name = "main";
    options.logs[0].id = 1;
    options.logs[0].ring_bytes = ring_bytes;
    options.logs[0].absent = absent;
    // The replicas share the cores with RocksDB, and a busy one must not pass for dead.
    options.suspect_after_us = 500'000;
    options.log_level = "off";
    return options;
  }

  Result<std::unique_ptr<recipes::RocksReplica>> open(int id) const {
    return recipes::RocksReplica::open(options(id), {.directory = files_directory(id)});
  }

  std::string directory;
  uint64_t ring_bytes = 64 << 20;
  std::array<uint16_t, kReplicas> ports{};
  bool on_disks = false;
  AbsentPolicy absent = AbsentPolicy::wait;
};

}  // namespace caisson::bench
