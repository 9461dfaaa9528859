// SPDX-License-Identifier: BSD-3-Clause
// The traits by which other code knows a fabric. Such code never asks for the kind.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>

#include "caisson/options.hpp"

namespace caisson::transport {

struct FabricTraits {
  FabricKind kind;
  std::string_view name;  // in configurations and in the status
  // All nodes run on one machine, and map each other's files. Any thread may drive the fabric.
  bool shared_memory = false;
  // A peer's poller has to store and answer each write.
  bool needs_peers_poller = false;
  // Each node has a machine to itself, whatever its peers' addresses say.
  bool one_node_per_machine = false;
  // Bytes travel through the kernel's sockets. Pollers wait for these, and never spin unless told.
  bool sockets = false;
  // An idle poller waits for a descriptor, which an adapter's event makes readable.
  bool events = false;
  // Regions may lie on disks.
  bool disks = false;
  // An adapter carries the bytes while the poller goes on, and answers within microseconds. Any
  // thread may post to it. Its commands, which a seal needs, are slow.
  bool adapter = false;
};

// In the order of FabricKind.
inline constexpr std::array kFabrics{
    FabricTraits{.kind = FabricKind::shm, .name = "shm", .shared_memory = true},
    FabricTraits{.kind = FabricKind::verbs,
                 .name = "verbs",
                 .one_node_per_machine = true,
                 .events = true,
                 .disks = true,
                 .adapter = true},
    FabricTraits{.kind = FabricKind::dpdk, .name = "dpdk", .needs_peers_poller = true},
    FabricTraits{.kind = FabricKind::tcp,
                 .name = "tcp",
                 .needs_peers_poller = true,
                 .sockets = true,
                 .disks = true},
};

constexpr bool is_fabric(FabricKind kind) { return static_cast<size_t>(kind) < kFabrics.size(); }

// A value that is no fabric has no trait, so that options can be examined before they are refused.
constexpr FabricTraits traits_of(FabricKind kind) {
  return is_fabric(kind) ? kFabrics[static_cast<size_t>(kind)] : FabricTraits{kind, "unknown"};
}

}  // namespace caisson::transport
