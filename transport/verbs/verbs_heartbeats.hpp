// SPDX-License-Identifier: BSD-3-Clause
// Heartbeats of nodes on an RDMA network (R27). The poller advances a counter, and the peers read
// it without the node's help, over a separate connection for each pair of nodes. The heartbeat
// stops with the poller, and with the adapter or the network: a peer that cannot be read is silent.
// The kernel reports no deaths here. But a peer is suspected after a shorter silence if its control
// link has dropped.
//
// A second connection reads a whole page once a second, to probe the MTU (R64). Its failure makes
// no node suspect another one.
#pragma once

#include <array>
#include <atomic>
#include <memory>
#include <mutex>
#include <span>
#include <vector>

#include "transport/fabric.hpp"
#include "transport/verbs/device.hpp"
#include "transport/verbs/reading.hpp"

namespace caisson::transport::verbs {

struct VerbsHeartbeatOptions {
  ReplicaId self;
  ReplicaSet peers;
  std::shared_ptr<Device> device;
  uint64_t pause_ns = 500'000;  // shortest time between two reads of a peer
  Patience patience;
};

class VerbsHeartbeats final : public Heartbeats, public DeviceUser {
 public:
  // no_space: the adapter has no room, or memory cannot be pinned.
  static Result<std::unique_ptr<VerbsHeartbeats>> open(const VerbsHeartbeatOptions& options);
  ~VerbsHeartbeats() override;

  // Thread: any; never waits for another thread's read.
  Beat read(ReplicaId peer) const override;
  // Thread: the first poller's.
  void beat() override;
  std::vector<std::byte> introduction(ReplicaId peer, uint64_t now_ns) override;
  Code meet(ReplicaId peer, std::span<const std::byte> introduction) override;
  Result<void> set_peers(const Reach& reach) override;
  // Without a device, all peers are silent.
  void leave_device() override;
  Result<void> resume_on(std::shared_ptr<Device> device) override;

 private:
  struct Own;
  struct Peer;
  explicit VerbsHeartbeats(const VerbsHeartbeatOptions& options);
  Result<void> open_all();
  Result<void> open_missing();
  Result<void> open_peer(Peer& peer);
  static void close_peer(Peer& peer);
  void make_peers();
  Result<void> open_half(Peer& peer) const;
  void renew(Peer& peer) const;
  [[nodiscard]] Code connect(Peer& peer);
  std::vector<std::byte> introduce(Peer& peer, uint64_t now_ns);
  void note_answer(Peer& peer) const;
  void reap() const;
  void look_at(Peer& peer) const;

  VerbsHeartbeatOptions options_;  // its device and peers change with mutex_ held
  std::unique_ptr<Own> own_;       // fetched by the peers
  uint64_t counter_ = 0;           // the poller's
  mutable std::mutex mutex_;       // guards each peer, except its atomic members
  Owned<ibv_cq> fetched_;
  // By replica, the connections for heartbeats, and from kFirstProbe on those for probes.
  static constexpr size_t kFirstProbe = kReplicaIdMax + 1;
  std::array<std::unique_ptr<Peer>, 2 * kFirstProbe> peers_;
};

}  // namespace caisson::transport::verbs
