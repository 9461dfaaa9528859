// SPDX-License-Identifier: BSD-3-Clause
// Runs the real message fabric (transport/message) over a simulated network that loses, repeats,
// reorders and changes frames, or over ordered connections. SimFabric uses it instead of its own
// adapters if SimOptions::frames is set, and still decides which links are cut and which processes
// run.
#pragma once

#include <map>

#include "tests/simulator/fabric/sim_fabric.hpp"
#include "tests/simulator/fabric/sim_streams.hpp"
#include "transport/message/carrier.hpp"

namespace caisson::transport::sim {

inline constexpr uint64_t kFramesRoundTripNs = 100'000;  // MessageOptions::round_trip_ns

class SimFrames final : private message::Platform {
 public:
  using Frame = std::vector<std::byte>;
  explicit SimFrames(SimFabric& fabric) : fabric_(fabric) {}

  // `claims` is the node's simulated adapter, which goes on lending the ring to the application.
  std::unique_ptr<Endpoint> open_endpoint(ReplicaId id, std::unique_ptr<Endpoint> claims);
  std::unique_ptr<Heartbeats> open_heartbeats(ReplicaId id);
  // Does for the fabric what a poller does in each turn: introductions, and frames that have
  // arrived.
  uint32_t serve(ReplicaId id);
  // Serves only the connections of the heartbeats, as a poller does that waits for its disk.
  void serve_beats(ReplicaId id);
  // As SimFabric::on_its_way().
  Offset on_its_way(ReplicaId from) const;
  // Flips one bit in the memory of this process: of the next entries that it writes as a leader,
  // after it has stored them and before it sends them. False: the process does not run.
  bool flip_unsent_bit(ReplicaId id, uint64_t salt);
  // Null without SimOptions::ordered.
  SimStreams* streams() { return fabric_.options_.ordered ? &streams_ : nullptr; }

  // While a poller waits for an answer, the others serve their frames, unless this says false.
  std::function<bool(ReplicaId)> turns = [](ReplicaId) { return true; };
  // The processes that start on these nodes encrypt no frames, as those of release 0.2.0.
  ReplicaSet without_encryption;
  // Sees each frame that is sent. False: it is lost.
  std::function<bool(ReplicaId to, const Frame&)> tap;
  // Puts a frame on the network, as any host may.
  void inject(ReplicaId to, Frame frame) {
    arriving_[to.value].emplace(now_ns(), Parcel{to, 0, std::move(frame)});
  }

 private:
  class Datagrams;
  struct Process;
  class LentRing;
  class WatchedEndpoint;
  class OwnedHeartbeats;
  struct Parcel {
    ReplicaId from;
    size_t part = 0;  // of an introduction: 0 for the endpoint, 1 for the heartbeats
    Frame bytes;
  };
  using Queue = std::multimap<uint64_t, Parcel>;  // by the time of arrival

  // The rest of the simulation stands still while a poller waits, so frames have their own clock.
  uint64_t now_ns() override { return fabric_.now_ns() + waited_ns_; }
  bool draw(std::span<std::byte> out) override;
  void pause() override;
  void send(ReplicaId from, ReplicaId to, Frame frame);
  void travel(Queue& queue, uint64_t leaves_ns, const Parcel& parcel);
  std::shared_ptr<Process> running(ReplicaId id) const;
  ReplicaSet nodes() const;
  void flip(ReplicaId id, Offset at, unsigned bit);
  std::unique_ptr<message::Carrier> open_carrier(ReplicaId id, Traffic traffic);

  SimFabric& fabric_;
  SimStreams streams_{fabric_, *this, tap};
  uint64_t waited_ns_ = 0;
  std::array<std::weak_ptr<Process>, kReplicaIdMax + 1> processes_;
  std::array<Queue, kReplicaIdMax + 1> arriving_;
  std::array<Queue, kReplicaIdMax + 1> introductions_;
  std::array<uint64_t, kReplicaIdMax + 1> wire_free_ns_{};  // of the switch's port to each node
};

}  // namespace caisson::transport::sim
