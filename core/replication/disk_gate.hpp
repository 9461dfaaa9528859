// SPDX-License-Identifier: BSD-3-Clause
// Shuts a replica off while its disk is behind (Region::write_behind()). Its messages wait in both
// directions. Peers thus see the same as if the poller had waited for each write (P2, P3).
#pragma once

#include <utility>
#include <vector>

#include "core/control/messages.hpp"
#include "pmem/region.hpp"

namespace caisson::replication {

class DiskGate {
 public:
  using Messages = std::vector<std::pair<ReplicaId, control::Message>>;

  DiskGate(pmem::Region& region, control::Outbox& outbox)
      : region_(region), outbox_(outbox), on_disk_(region.persistence() == Persistence::disk) {}

  bool on_disk() const { return on_disk_; }
  // Once true, it stays so until open().
  bool shut() const { return on_disk_ && (shut_ = shut_ || region_.behind()); }

  void send(ReplicaId to, const control::Message& message);
  // For a message that tells only what is on the disk.
  void send_past(ReplicaId to, const control::Message& message) { outbox_.send(to, message); }
  void keep_arrived(ReplicaId from, const control::Message& message);
  void drop_all();
  // Precondition: the disk has caught up. Sends the messages, and returns those that have arrived.
  Messages open();

 private:
  pmem::Region& region_;
  control::Outbox& outbox_;
  const bool on_disk_;
  mutable bool shut_ = false;
  Messages leaving_, arrived_;
};

}  // namespace caisson::replication
