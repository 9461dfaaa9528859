// SPDX-License-Identifier: BSD-3-Clause
// The only failure detector of a process (R27). No other code suspects a peer by a timeout of its
// own. The detector reads heartbeats one-sidedly, and takes hints (a dropped link, the kernel's
// death notice). A false suspicion costs availability, never safety (R21).
#pragma once

#include <array>
#include <cstdint>

#include "caisson/types.hpp"
#include "transport/fabric.hpp"

namespace caisson::control {

// The reason to suspect a peer; the failover benchmark reports it.
enum class Evidence : uint8_t { none, silence, death_notice, link_dropped };
std::string_view name(Evidence evidence);

struct FailureDetectorOptions {
  uint64_t suspect_after_ns = 20'000'000;  // a poller that was silent for so long is suspected
  uint64_t link_hint_ns = 2'000'000;       // the same, once the control link to it has dropped
  // A peer is unreachable once its control link has been down for so long, whatever its heartbeat.
  uint64_t unreachable_after_ns = UINT64_MAX;
  // In place of suspect_after_ns, for each peer at another site; 0: the peer is near.
  std::array<uint64_t, kReplicaIdMax + 1> far_suspect_after_ns{};
};

// Thread: one poller.
class FailureDetector {
 public:
  FailureDetector(const FailureDetectorOptions& options, transport::Heartbeats& heartbeats,
                  transport::ReplicaSet peers);

  // Advances our own counter and reads the peers'. Returns how many peers changed their state. The
  // first poll after a long pause of our own restarts the silence of every peer, because silence
  // during that pause proves nothing.
  uint32_t poll(uint64_t now_ns);
  // Without a further heartbeat, a suspicion begins then.
  uint64_t due_ns() const { return due_ns_; }

  // A new peer has its full time for a first heartbeat. One that is gone stays suspected, so that
  // no replica waits for it.
  void set_peers(const FailureDetectorOptions& options, transport::ReplicaSet peers);
  void on_link(ReplicaId peer, bool up);
  // The link to a peer is down, and the peer still beats. A short silence of either node would make
  // the other one suspect it.
  bool hint_pending() const;

  bool suspected(ReplicaId peer) const { return peers_[peer.value].suspected; }
  // The peers that take no control messages, and therefore most likely no clients either (R63).
  transport::ReplicaSet unreachable() const { return unreachable_; }
  Evidence evidence(ReplicaId peer) const { return peers_[peer.value].evidence; }
  // For how long the peer's counter had not moved at the last poll. It is no point in time, because
  // a replica's clock differs from this one after a jump.
  uint64_t silence_ns(ReplicaId peer) const { return polled_ns_ - peers_[peer.value].heard_ns; }

 private:
  struct Peer {
    uint64_t counter = 0;
    uint64_t heard_ns = 0;
    uint64_t dropped_ns = 0;  // when its link was first seen to be down; 0: not yet
    bool suspected = false;
    bool link_down = false;
    Evidence evidence = Evidence::none;
  };

  FailureDetectorOptions options_;
  transport::Heartbeats& heartbeats_;
  transport::ReplicaSet members_;
  transport::ReplicaSet unreachable_;
  uint64_t polled_ns_ = 0;
  uint64_t due_ns_ = 0;
  std::array<Peer, kReplicaIdMax + 1> peers_{};
};

}  // namespace caisson::control
