// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/disk_gate.hpp"

#include "base/invariant.hpp"

namespace caisson::replication {

namespace {

// Any message may be lost, so the newest of each kind is enough.
void keep_newest(DiskGate::Messages& all, ReplicaId peer, const control::Message& message) {
  std::erase_if(all, [&](const auto& kept) {
    return kept.first == peer && kept.second.index() == message.index();
  });
  all.emplace_back(peer, message);
}

}  // namespace

void DiskGate::send(ReplicaId to, const control::Message& message) {
  if (shut()) return keep_newest(leaving_, to, message);
  outbox_.send(to, message);
}

void DiskGate::keep_arrived(ReplicaId from, const control::Message& message) {
  keep_newest(arrived_, from, message);
}

void DiskGate::drop_all() {
  leaving_.clear();
  arrived_.clear();
}

DiskGate::Messages DiskGate::open() {
  CAISSON_INVARIANT(!region_.behind(), "messages leave only once the disk has caught up (P2)");
  shut_ = false;
  for (const auto& [to, message] : std::exchange(leaving_, {})) outbox_.send(to, message);
  return std::exchange(arrived_, {});
}

}  // namespace caisson::replication
