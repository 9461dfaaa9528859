// SPDX-License-Identifier: BSD-3-Clause
// Heartbeats as frames. Each beat echoes the newest one from its receiver, and only that echo
// counts. A peer therefore looks alive only while its pollers run (R27) and frames pass in both
// directions. A replayed beat proves nothing. Some beats fill a frame, to probe the MTU (R64).
#pragma once

#include <atomic>
#include <memory>

#include "transport/fabric.hpp"
#include "transport/message/connection.hpp"

namespace caisson::transport::message {

// Thread: the first poller's, except for read().
class MessageHeartbeats final : public Heartbeats, private Channel {
 public:
  MessageHeartbeats(Dispatcher& dispatcher, const MessageOptions& options, uint64_t pause_ns);
  ~MessageHeartbeats() override;
  MessageHeartbeats(const MessageHeartbeats&) = delete;
  MessageHeartbeats& operator=(const MessageHeartbeats&) = delete;
  // Comes before all other calls. Codes of Connection::open().
  Result<void> open();

  std::vector<std::byte> introduction(ReplicaId peer, uint64_t now_ns) override;
  Code meet(ReplicaId peer, Bytes introduction) override;
  Result<void> set_peers(const Reach& reach) override;
  void beat() override;
  Beat read(ReplicaId peer) const override;
  uint64_t due_ns() const { return beat_at_ns_; }

 private:
  struct Peer {
    Peer(Dispatcher& dispatcher, const MessageOptions& options, ReplicaId id)
        : connection(dispatcher, options, id) {}
    Connection connection;
    uint64_t newest = 0;                 // the number of its newest beat
    std::atomic<uint64_t> echoed{0};     // the number of our newest beat that it has echoed
    std::atomic<bool> connected{false};  // by an ordered carrier
    bool heard = false;                  // its present process has echoed a beat
    uint64_t newest_full = 0;            // the number of its newest full-sized beat
    std::atomic<bool> loses_full{false};
  };
  Peer* peer_of(ReplicaId id) const {
    return id.value <= kReplicaIdMax ? peers_[id.value].get() : nullptr;
  }
  void note_connections();
  bool take(const Frame& frame) override;

  Dispatcher& dispatcher_;
  MessageOptions options_;
  const uint64_t pause_ns_;
  const uint32_t channel_;
  const std::vector<std::byte> padding_;
  uint64_t beat_at_ns_ = 0;
  uint64_t probe_at_ns_ = 0;
  std::array<std::unique_ptr<Peer>, kReplicaIdMax + 1> peers_;
};

}  // namespace caisson::transport::message
