// SPDX-License-Identifier: BSD-3-Clause
// Messages from the logs of one poller to other nodes. Within a turn of the poller they are
// gathered. At the end of the turn, one frame leaves for each node, however many logs have sent
// messages (R46). Outside of a turn, and if a poller has one log only, every message leaves at
// once. For one thread, except the counts.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "caisson/types.hpp"

namespace caisson::engine {

// The counts of one poller since it started.
struct BatcherCounts {
  uint64_t messages = 0;
  uint64_t frames = 0;       // that carried the messages
  uint64_t seals = 0;        // messages that ask for a seal
  uint64_t seal_frames = 0;  // frames that carried at least one such message
};

class MessageBatcher {
 public:
  using Carrier = std::function<void(ReplicaId to, std::string frame)>;

  // Call it before the first turn.
  void set_carrier(Carrier carrier) { carrier_ = std::move(carrier); }

  void begin() { gathers_ = true; }
  void end() {
    gathers_ = false;
    if (!waiting_to_.empty()) leave();
  }
  void send(ReplicaId to, std::string message, bool seal);

  BatcherCounts counts() const;  // [any thread]

 private:
  struct Queued {
    std::string bytes;
    bool seal = false;
  };
  void leave();
  void leave_to(ReplicaId to, std::vector<Queued>& queued);
  void carry(ReplicaId to, std::string frame, uint64_t messages, uint64_t seals);

  Carrier carrier_;
  bool gathers_ = false;
  ReplicaSet waiting_to_;
  std::array<std::vector<Queued>, kReplicaIdMax + 1> waiting_;
  std::atomic<uint64_t> messages_{0};
  std::atomic<uint64_t> frames_{0};
  std::atomic<uint64_t> seals_{0};
  std::atomic<uint64_t> seal_frames_{0};
};

}  // namespace caisson::engine
