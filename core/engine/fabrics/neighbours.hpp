// SPDX-License-Identifier: BSD-3-Clause
// Watches the peers on this machine by their data directories. It finds problems that last until an
// operator acts: files that this user may not use, and a process that answers from another
// directory than the configured one.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "caisson/options.hpp"
#include "transport/fabric.hpp"

namespace caisson::engine {

class Neighbours {
 public:
  using Clock = std::chrono::steady_clock;
  struct Told {
    std::function<bool(ReplicaId)> link_up;
    std::function<transport::Beat(ReplicaId)> beat;
    std::function<void(const Error&)> tell;
    std::function<std::vector<std::string>()> log_names;
  };

  Neighbours(const EngineOptions& options, Told told);

  // Looks once a second at most. Reports a problem once, and again when it comes back. One thread
  // at a time.
  void look(Clock::time_point now = Clock::now());

  // A sentence for each peer that has a problem now. Any thread.
  std::vector<std::string> problems() const;

 private:
  struct Peer {
    PeerOptions options;
    uint64_t counter = 0;  // of its heartbeat, at the last look
    int looks_elsewhere = 0;
  };
  Error trouble_with(Peer& peer) const;
  bool answers_from_elsewhere(Peer& peer) const;

  const Told told_;
  std::vector<Peer> peers_;
  Clock::time_point next_look_{};
  mutable std::mutex mutex_;
  std::map<ReplicaId, std::string> problems_;  // guarded by mutex_
};

}  // namespace caisson::engine
