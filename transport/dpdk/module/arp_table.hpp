// SPDX-License-Identifier: BSD-3-Clause
// For each peer: the Ethernet address of its next hop, and the port that leads there. ARP proves
// nothing, so a false answer can misdirect frames, but never get one accepted. [any thread]
#pragma once

#include <array>
#include <atomic>

#include "caisson/types.hpp"

namespace caisson::transport::dpdk {

class ArpTable {
 public:
  struct Way {
    uint64_t mac = 0;  // 0: not known
    uint16_t port = 0;
    bool ask = false;  // the caller has to send a request
  };

  // Asks at growing intervals while the way is unknown, and later once a second, because the
  // peer's address may move to another adapter.
  Way find(ReplicaId peer, uint32_t next_hop, uint64_t now_ms) {
    Entry& entry = entries_[peer.value];
    if (entry.ip.load() != next_hop) [[unlikely]] {
      entry.ip = next_hop;
      entry.way = entry.ask_at_ms = entry.pause_ms = 0;
    }
    const uint64_t way = entry.way.load();
    const bool ask = now_ms >= entry.ask_at_ms.load();
    if (ask) [[unlikely]] {
      entry.pause_ms = way != 0 ? kPauseMaxMs : std::min(entry.pause_ms + 1, kPauseMaxMs);
      entry.ask_at_ms = now_ms + entry.pause_ms;
    }
    return {way >> 16, static_cast<uint16_t>(way), ask};
  }

  void learn(uint32_t ip, uint64_t mac, uint16_t port) {
    for (Entry& entry : entries_) {
      if (entry.ip.load() == ip) entry.way = mac << 16 | port;
    }
  }

 private:
  static constexpr uint64_t kPauseMaxMs = 1'000;
  struct Entry {
    std::atomic<uint32_t> ip{0};
    std::atomic<uint64_t> way{0}, ask_at_ms{0}, pause_ms{0};
  };
  std::array<Entry, kReplicaIdMax + 1> entries_;
};

}  // namespace caisson::transport::dpdk
