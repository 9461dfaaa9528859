// SPDX-License-Identifier: BSD-3-Clause
// Processes that a benchmark starts, and kills at its end.
#pragma once

#include "bench/baselines/loopback_socket.hpp"
#include "tools/shared/process.hpp"

namespace caisson::bench {

class PeerProcesses {
 public:
  PeerProcesses() = default;
  ~PeerProcesses() {
    for (const tools::Spawned& each : started_) {
      (void)tools::send_signal(each.process, SIGKILL);
      tools::wait_gone(each.process, kPeerPatienceMs);
      close(each.output_fd);
    }
  }
  PeerProcesses(const PeerProcesses&) = delete;
  PeerProcesses& operator=(const PeerProcesses&) = delete;

  Result<tools::Spawned> start(std::vector<std::string> arguments) {
    auto spawned = tools::spawn({std::move(arguments), {}, false, {}});
    if (spawned) started_.push_back(*spawned);
    return spawned;
  }

 private:
  std::vector<tools::Spawned> started_;
};

}  // namespace caisson::bench
