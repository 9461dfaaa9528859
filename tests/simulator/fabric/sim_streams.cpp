// SPDX-License-Identifier: BSD-3-Clause
#include "tests/simulator/fabric/sim_streams.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace caisson::transport::sim {

namespace {

// The longest pauses before a failed dial and a stalled frame are tried again.
constexpr uint64_t kDialPauseNsMax = 200'000;
constexpr uint64_t kResendPauseNsMax = 200'000;

}  // namespace

// Behaves as TcpCarrier does: the lower id dials, and a new connection replaces the old one.
class SimStreams::Carrier final : public message::Carrier {
 public:
  Carrier(SimStreams& network, ReplicaId id, Traffic traffic)
      : network_(network), id_(id), traffic_(traffic) {
    network.carriers_[{id, traffic}] = this;
  }
  ~Carrier() override {
    std::erase_if(network_.carriers_, [this](const auto& each) { return each.second == this; });
    for (auto& [peer, way] : ways_) {
      network_.close(way.end);
      network_.close(way.accepted);
    }
  }
  Carrier(const Carrier&) = delete;
  Carrier& operator=(const Carrier&) = delete;

  uint64_t address() const override { return static_cast<uint64_t>(traffic_); }
  size_t frame_bytes_max() const override { return network_.fabric_.options_.frame_bytes; }
  bool ordered() const override { return true; }
  uint64_t changes() const override { return changes_; }
  void connect(message::Destination to) override { ways_.try_emplace(to.node); }

  message::Stream stream(message::Destination to) const override {
    const End* const end = connected(to.node);
    return end != nullptr ? end->own->stream : message::Stream{};
  }
  std::byte* reserve(message::Destination to, size_t frame_bytes) override {
    if (frame_bytes > frame_bytes_max()) throw std::runtime_error("a frame is too large");
    const End* const end = connected(to.node);
    if (end == nullptr) return nullptr;
    end->own->stream.taken_bytes += frame_bytes;
    reserved_ = true;
    return end->own->waiting.emplace_back(frame_bytes).data();
  }
  void flush() override {
    if (std::exchange(reserved_, false) && traffic_ == Traffic::entries)
      network_.fabric_.hook(id_, "send_frames");
    for (auto& [peer, way] : ways_) {
      if (way.end.own != nullptr) network_.push(way.end);
    }
  }
  size_t receive(std::span<message::Bytes, message::kBurstFrames> out) override {
    size_t count = 0;
    for (auto& [peer, way] : ways_) {
      renew(peer, way);
      if (const uint64_t number = stream({peer}).number;
          std::exchange(way.number, number) != number)
        ++changes_;
      if (way.end.own == nullptr) continue;
      network_.push(way.end);
      for (; count < out.size() && network_.pull(way.end, lent_[count]); ++count)
        out[count] = lent_[count];
    }
    return count;
  }

  const End* connected(ReplicaId peer) const {
    const auto way = ways_.find(peer);
    if (way == ways_.end()) return nullptr;
    const End& end = way->second.end;
    return end.own != nullptr && !end.own->over ? &end : nullptr;
  }
  // The poller gets the connection a little later.
  void accept(End end) {
    Way& way = ways_[end.peer->owner];
    network_.close(way.accepted);
    way.accepted = std::move(end);
    way.due_ns = network_.clock_.now_ns() + network_.way_ns(id_);
  }
  void hang_up(ReplicaId peer) {
    if (const End* const end = connected(peer)) end->own->over = true;
  }

 private:
  struct Way {
    End end;
    End accepted;
    uint64_t number = 0;  // at the last receive()
    uint64_t due_ns = 0;  // of the next dial, or of `accepted`
  };

  void renew(ReplicaId peer, Way& way) {
    const uint64_t now_ns = network_.clock_.now_ns();
    if (way.end.own != nullptr && way.end.own->over) {
      network_.close(way.end);
      if (id_ < peer) way.due_ns = now_ns + 3 * network_.way_ns(id_);
    }
    if (now_ns < way.due_ns) return;
    if (way.accepted.own != nullptr) {
      network_.close(way.end);
      way.end = std::exchange(way.accepted, {});
    } else if (way.end.own == nullptr && id_ < peer) {
      way.end = network_.dial(id_, peer, traffic_);
      way.due_ns = now_ns + network_.fabric_.random_.below(kDialPauseNsMax);
    }
  }

  SimStreams& network_;
  const ReplicaId id_;
  const Traffic traffic_;
  std::map<ReplicaId, Way> ways_;
  uint64_t changes_ = 0;
  bool reserved_ = false;  // since the last flush
  std::array<Frame, message::kBurstFrames> lent_;
};

std::unique_ptr<message::Carrier> SimStreams::open(ReplicaId id, Traffic traffic) {
  return std::make_unique<Carrier>(*this, id, traffic);
}

void SimStreams::hang_up(ReplicaId id, ReplicaId peer) {
  for (const Traffic traffic : {Traffic::entries, Traffic::beats}) {
    if (const auto found = carriers_.find({id, traffic}); found != carriers_.end())
      found->second->hang_up(peer);
  }
}

// ---- Frames ----

bool SimStreams::passes(const Socket& from, const Socket& to) const {
  const SimFabric::Link& link = fabric_.link(from.owner, to.owner);
  return !link.cut && link.hold == SimFabric::kNothingHeld &&
         (from.traffic == Traffic::beats || !stalled_.contains({from.owner, to.owner}));
}

uint64_t SimStreams::way_ns(ReplicaId at) {
  return fabric_.options_.frame_ns + fabric_.delay(fabric_.options_.land_ns_max, at);
}

// Moves frames from the carrier to the network, while the buffer has room.
void SimStreams::push(const End& end) {
  look_for_end(end);
  Socket& own = *end.own;
  const SimOptions& options = fabric_.options_;
  while (!own.over && !own.waiting.empty() && own.buffered_bytes < options.stream_buffer_bytes) {
    Frame frame = std::move(own.waiting.front());
    own.waiting.pop_front();
    const uint64_t now_ns = clock_.now_ns();
    ++fabric_.counters_.events;
    fabric_.trace(now_ns ^ frame.size() << 40);
    own.stream.left_bytes += frame.size();
    if (tap_ && !tap_(end.peer->owner, frame)) continue;
    own.buffered_bytes += frame.size();
    fabric_.counters_.buffers_filled += own.buffered_bytes >= options.stream_buffer_bytes;
    const uint64_t arrives_ns =
        now_ns + way_ns(own.owner) + frame.size() * 8 / options.frame_gbit_per_s;
    if (!own.severed) {
      own.flying.push_back({std::move(frame), now_ns, arrives_ns});
    } else if (fabric_.node(end.peer->owner).powered && passes(own, *end.peer)) {
      own.told_ns = std::min(own.told_ns, arrives_ns + way_ns(own.owner));
    }
  }
}

bool SimStreams::pull(const End& end, Frame& frame) {
  Socket& peer = *end.peer;
  const uint64_t now_ns = clock_.now_ns();
  if (end.own->over || peer.flying.empty() || peer.flying.front().arrives_ns > now_ns) return false;
  if (!passes(peer, *end.own)) {
    peer.flying.front().arrives_ns = now_ns + fabric_.random_.below(kResendPauseNsMax);
    return false;
  }
  frame = std::move(peer.flying.front().frame);
  peer.flying.pop_front();
  peer.buffered_bytes -= frame.size();
  return true;
}

// ---- Connections ----

SimStreams::End SimStreams::dial(ReplicaId from, ReplicaId to, Traffic traffic) {
  const auto listener = carriers_.find({to, traffic});
  if (listener == carriers_.end() || !fabric_.passes(from, to) || !fabric_.passes(to, from))
    return {};
  const auto pair = std::make_shared<std::array<Socket, 2>>();
  auto& [here, there] = *pair;
  here.owner = from;
  there.owner = to;
  here.traffic = there.traffic = traffic;
  here.stream.number = there.stream.number = ++connections_;
  ++fabric_.counters_.connections;
  listener->second->accept({{pair, &there}, &here});
  return {{pair, &here}, &there};
}

void SimStreams::look_for_end(const End& end) {
  Socket& own = *end.own;
  if (own.over) return;
  const uint64_t now_ns = clock_.now_ns();
  const bool unanswered = !own.flying.empty() &&
                          now_ns - own.flying.front().sent_ns >= fabric_.options_.stream_limit_ns;
  const bool gives_up = unanswered || now_ns >= own.limit_ns;
  fabric_.counters_.connections_timed_out += gives_up;
  own.over = gives_up || (now_ns >= own.told_ns && passes(*end.peer, own));
}

void SimStreams::sever(Socket& socket, const Socket& peer, bool keeps_all) {
  if (std::exchange(socket.severed, true)) return;
  size_t kept = keeps_all ? socket.flying.size() : fabric_.random_.below(socket.flying.size() + 1);
  if (!keeps_all && !passes(socket, peer)) kept = 0;
  fabric_.counters_.frames_cut_off += socket.flying.size() - kept;
  socket.flying.resize(kept);
  socket.limit_ns = clock_.now_ns() + fabric_.options_.stream_limit_ns;
}

// A kernel goes on sending after the socket was closed, unless it had unread input. A machine
// without power says nothing, and leaves its peer half open.
void SimStreams::close(End& end) {
  if (end.own == nullptr) return;
  const bool powered = fabric_.node(end.own->owner).powered;
  sever(*end.own, *end.peer, powered && end.peer->flying.empty());
  sever(*end.peer, *end.own, false);
  if (powered) {
    const auto& last = end.own->flying;
    const uint64_t sent_ns = std::max(clock_.now_ns(), last.empty() ? 0 : last.back().arrives_ns);
    end.peer->told_ns = std::min(end.peer->told_ns, sent_ns + way_ns(end.peer->owner));
  }
  end = {};
}

// ---- Faults ----

void SimStreams::set_stalled(ReplicaId from, ReplicaId to, bool stalled) {
  if (stalled) {
    stalled_.insert({from, to});
  } else {
    stalled_.erase({from, to});
  }
}

bool SimStreams::reset(ReplicaId first, ReplicaId second, Traffic traffic, Seen seen) {
  const auto carrier = carriers_.find({first, traffic});
  const End* const end = carrier != carriers_.end() ? carrier->second->connected(second) : nullptr;
  if (end == nullptr || end->own->severed) return false;
  sever(*end->own, *end->peer, false);
  sever(*end->peer, *end->own, false);
  if (seen == Seen::by_both || seen == Seen::by_first)
    end->own->told_ns = clock_.now_ns() + way_ns(first);
  if (seen == Seen::by_both || seen == Seen::by_second)
    end->peer->told_ns = clock_.now_ns() + way_ns(second);
  return true;
}

}  // namespace caisson::transport::sim
