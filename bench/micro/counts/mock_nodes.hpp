// SPDX-License-Identifier: BSD-3-Clause
// Three inline nodes of one process on the mock adapter, by the released interface alone.
#pragma once

#include <array>
#include <filesystem>
#include <stdexcept>
#include <string>
#include <vector>

#include "bench/harness/free_ports.hpp"
#include "caisson/caisson.hpp"

namespace caisson::bench {

inline constexpr uint8_t kReplicas = 3;
inline constexpr uint64_t kRingBytes = uint64_t{64} << 20;
using Ports = std::array<uint16_t, kReplicas>;

template <class T>
T must(Result<T> result) {
  if (!result) throw std::runtime_error(result.error().message);
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

inline void must(Code code) {
  if (code != Code::ok) throw std::runtime_error("an append ended with " + std::string(name(code)));
}

inline Ports free_ports() {
  Ports ports{};
  must(choose_free_ports(ports));
  return ports;
}

inline EngineOptions mock_node(uint8_t id, const std::filesystem::path& directory,
                               const Ports& ports) {
  EngineOptions node;
  node.cluster = {0xc0, 0x07};
  node.replica = ReplicaId{id};
  node.directory = directory / std::to_string(id);
  node.listen_port = ports.at(id - 1U);
  for (uint8_t peer = 1; peer <= kReplicas; ++peer)
    node.peers.push_back({ReplicaId{peer}, "127.0.0.1", ports.at(peer - 1U), ""});
  node.tls.enabled = false;
  node.persistence = PersistenceMode::emulated;
  node.fabric = FabricKind::verbs;
  node.verbs.device = "mock0";
  node.inline_poller = true;
  node.log_level = "error";
  LogOptions& log = node.logs.emplace_back();
  log.name = "main";
  log.id = 1;
  log.ring_bytes = kRingBytes;
  return node;
}

}  // namespace caisson::bench
