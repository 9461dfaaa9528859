// SPDX-License-Identifier: BSD-3-Clause
// Three replicas of a RocksDB below one directory, joined by shared memory or TCP on loopback.
#pragma once

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <string>

#include "caisson/recipes/rocksdb.hpp"

namespace caisson::bench {

struct LocalCluster {
  static constexpr int kReplicas = 3;

  // Finds ports that are free just now.
  Result<void> choose_ports() {
    std::array<int, kReplicas> sockets{};
    bool bound = true;
    for (size_t i = 0; i < ports.size(); ++i) {
      sockets[i] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
      sockaddr_in address{};
      address.sin_family = AF_INET;
      address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
      socklen_t address_bytes = sizeof address;
      auto* const any = reinterpret_cast<sockaddr*>(&address);
      bound = bound && sockets[i] >= 0 && bind(sockets[i], any, address_bytes) == 0 &&
              getsockname(sockets[i], any, &address_bytes) == 0;
      ports[i] = ntohs(address.sin_port);
    }
    for (const int descriptor : sockets) {
      if (descriptor >= 0) close(descriptor);
    }
    if (!bound) return fail(Code::io, "no port of 127.0.0.1 can be bound. Bring loopback up");
    return {};
  }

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
