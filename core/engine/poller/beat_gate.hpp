// SPDX-License-Identifier: BSD-3-Clause
// A node counts as alive only while all its pollers run. The first poller advances the heartbeat
// once every other one has taken a turn since the last beat (R27).
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "transport/fabric.hpp"

namespace caisson::engine {

class BeatGate final : public transport::Heartbeats {
 public:
  BeatGate(transport::Heartbeats& node, std::atomic<uint64_t>& arrived, uint32_t index,
           uint32_t count)
      : node_(node),
        arrived_(arrived),
        index_(index),
        bit_(uint64_t{1} << index),
        all_((uint64_t{1} << count) - 1) {}
  void beat() override {
    const uint64_t arrived = arrived_.load(std::memory_order_acquire) | bit_;
    if (index_ != 0) {
      if (arrived != arrived_.load(std::memory_order_relaxed)) {
        arrived_.fetch_or(bit_, std::memory_order_release);
      }
      return;
    }
    if (arrived != all_) return;
    arrived_.store(0, std::memory_order_release);
    node_.beat();
  }
  transport::Beat read(ReplicaId peer) const override { return node_.read(peer); }
  std::optional<transport::WakeWord> death_notice(ReplicaId peer) const override {
    return node_.death_notice(peer);
  }

 private:
  transport::Heartbeats& node_;
  std::atomic<uint64_t>& arrived_;
  const uint32_t index_;
  const uint64_t bit_;
  const uint64_t all_;
};

}  // namespace caisson::engine
