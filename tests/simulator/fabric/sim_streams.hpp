// SPDX-License-Identifier: BSD-3-Clause
// Ordered connections in virtual time, in the place of transport/tcp. A connection stalls, fills
// its buffer, and breaks with any suffix of its frames. Each side sees the end at its own time.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>

#include "tests/simulator/fabric/sim_fabric.hpp"
#include "transport/message/carrier.hpp"

namespace caisson::transport::sim {

// Two processes have one connection of each kind.
enum class Traffic : uint8_t { entries, beats };

class SimStreams {
 public:
  using Frame = std::vector<std::byte>;
  using Tap = std::function<bool(ReplicaId to, const Frame&)>;
  // `tap` as in SimFrames. All three outlive the streams, which outlive their carriers.
  SimStreams(SimFabric& fabric, message::Platform& clock, const Tap& tap)
      : fabric_(fabric), clock_(clock), tap_(tap) {}

  // The carrier of a new process. Its connections end with it.
  std::unique_ptr<message::Carrier> open(ReplicaId id, Traffic traffic);
  // As TcpCarrier::hang_up(), for both kinds of traffic.
  void hang_up(ReplicaId id, ReplicaId peer);

  // ---- Faults ----

  // Entries from `from` to `to` wait on their way, also in new connections. Heartbeats pass.
  void set_stalled(ReplicaId from, ReplicaId to, bool stalled);
  // The sides that learn of a reset at once. Another side learns of it by the answer to its next
  // frame, or by its time limit.
  enum class Seen : uint8_t { by_both, by_first, by_second, by_neither };
  // Breaks a connection. Of the frames on their way, a prefix arrives, unless they are stalled.
  // False: `first` has no such connection.
  bool reset(ReplicaId first, ReplicaId second, Traffic traffic, Seen seen);

 private:
  class Carrier;
  static constexpr uint64_t kNever = UINT64_MAX;

  struct Segment {
    Frame frame;
    uint64_t sent_ns = 0;
    uint64_t arrives_ns = 0;
  };
  // One side of a connection, with the frames that it sends.
  struct Socket {
    ReplicaId owner;
    Traffic traffic = Traffic::entries;
    std::deque<Frame> waiting;  // in the carrier
    std::deque<Segment> flying;
    uint64_t buffered_bytes = 0;  // have left the carrier, and were not read by the peer
    message::Stream stream;
    bool severed = false;        // no further frame of it arrives but those in `flying`
    bool over = false;           // its owner has seen the end
    uint64_t told_ns = kNever;   // when the peer's word of the end arrives
    uint64_t limit_ns = kNever;  // when the owner gives up without that word
  };
  // A socket and its peer, which share their memory.
  struct End {
    std::shared_ptr<Socket> own;
    Socket* peer = nullptr;
  };

  bool passes(const Socket& from, const Socket& to) const;
  uint64_t way_ns(ReplicaId at);
  End dial(ReplicaId from, ReplicaId to, Traffic traffic);
  void push(const End& end);
  bool pull(const End& end, Frame& frame);
  void look_for_end(const End& end);
  void close(End& end);
  void sever(Socket& socket, const Socket& peer, bool keeps_all);

  SimFabric& fabric_;
  message::Platform& clock_;
  const Tap& tap_;
  std::map<std::pair<ReplicaId, Traffic>, Carrier*> carriers_;
  std::set<std::pair<ReplicaId, ReplicaId>> stalled_;
  uint64_t connections_ = 0;
};

}  // namespace caisson::transport::sim
