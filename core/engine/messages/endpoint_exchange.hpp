// SPDX-License-Identifier: BSD-3-Clause
// Carries the connection data that parts of a fabric exchange with their counterparts at the peers:
// the endpoints of one log, or the heartbeats of the node (log 0). Runs on the poller that owns the
// part.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <span>
#include <string>

#include "caisson/types.hpp"
#include "transport/fabric.hpp"

namespace caisson::engine {

class EndpointExchange {
 public:
  using Carry = std::function<void(ReplicaId to, std::string frame)>;
  // `part` outlives it. `carry` does not block.
  EndpointExchange(transport::Introducible& part, const LogIdentity& identity, ReplicaId self,
                   ReplicaSet peers, Carry carry);

  const LogIdentity& identity() const { return identity_; }
  void set_peers(ReplicaSet peers) { peers_ = peers; }

  // Sends the data that the part has for its peers now.
  void tell(uint64_t now_ns);
  // Gives a peer's data to the part. `code` is the result. True if it differs from the last one for
  // this peer.
  bool hear(ReplicaId from, std::span<const std::byte> introduction, Code& code);

 private:
  transport::Introducible& part_;
  const LogIdentity identity_;
  const ReplicaId self_;
  ReplicaSet peers_;
  const Carry carry_;
  std::array<Code, kReplicaIdMax + 1> taken_{};
};

}  // namespace caisson::engine
