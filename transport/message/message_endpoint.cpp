// SPDX-License-Identifier: BSD-3-Clause
// Creates an endpoint, introduces it to its peers, and sorts the frames that arrive.
#include "transport/message/message_endpoint.hpp"

namespace caisson::transport::message {

MessageEndpoint::MessageEndpoint(Dispatcher& dispatcher, std::unique_ptr<OwnRing> ring,
                                 const MessageOptions& options)
    : dispatcher_(dispatcher),
      options_(options),
      ring_(std::move(ring)),
      region_(ring_->region()),
      ring_data_(region_.ring_data()),
      ring_bytes_(region_.geometry().ring_bytes),
      channel_(dispatcher.add(*this)) {}

MessageEndpoint::~MessageEndpoint() { close(); }

Result<void> MessageEndpoint::open() {
  Result<void> opened;
  for_each(options_.peers - just(options_.self), [&](ReplicaId id) {
    if (peer_of(id) != nullptr) return peer_of(id)->connection.set_round_trip(options_);
    auto peer = std::make_unique<Peer>(dispatcher_, options_, id);
    if (opened) opened = peer->connection.open(channel_, ring_bytes_);
    if (!opened) return;
    // The high half is random, so that the generations of an earlier process are not repeated.
    if (generation_ == 0) generation_ = peer->connection.own_instance() >> 33 << 32;
    peers_[id.value] = std::move(peer);
  });
  return opened;
}

Result<void> MessageEndpoint::set_peers(const Reach& reach) {
  for_each(options_.peers - reach.peers, [&](ReplicaId id) {
    Peer* const peer = peer_of(id);
    if (peer == nullptr) return;
    peer->connection.forget();
    fence(*peer, counts_.unreachable);
  });
  options_.peers = reach.peers;
  options_.far_round_trip_ns = reach.far_round_trip_ns;
  return open();
}

std::vector<std::byte> MessageEndpoint::introduction(ReplicaId id, uint64_t now_ns) {
  Peer* const peer = peer_of(id);
  return peer != nullptr ? peer->connection.introduction(now_ns) : std::vector<std::byte>{};
}

Code MessageEndpoint::meet(ReplicaId id, Bytes introduction) {
  Peer* const peer = peer_of(id);
  if (peer == nullptr) return Code::not_found;
  const uint64_t before = peer->connection.peer_instance();
  const Code code = peer->connection.meet(introduction);
  if (peer->connection.peer_instance() != before) {
    ++counts_.sessions;
    peer->heard = {};
    wake();
    fence(*peer, counts_.broken);  // a grant ends with the process that gave it
  }
  return code;
}

bool MessageEndpoint::genuine(Peer& peer, Authenticator& key, const Frame& frame) {
  if (peer.connection.genuine(key, frame)) return true;
  ++counts_.forged;
  return false;
}

bool MessageEndpoint::take(const Frame& frame) {
  const Header& header = frame.header;
  Peer* const peer = peer_of(ReplicaId{header.from});
  if (peer == nullptr || peer->connection.peer_instance() == 0) return false;
  wake();
  if (header.kind == Kind::write) return take_write(*peer, frame);
  if (header.kind == Kind::persisted) return take_persisted(*peer, frame);
  if (!genuine(*peer, peer->connection.key(), frame)) return false;
  switch (header.kind) {
    case Kind::revoked:
      if (peer->out == nullptr || peer->out->generation > header.generation) return false;
      fence(*peer, counts_.revoked);
      return true;
    case Kind::read:
    case Kind::ask: return answer(*peer, frame);
    case Kind::data:
    case Kind::standing: return take_answer(*peer, frame);
    default: return false;
  }
}

uint64_t MessageEndpoint::pause_ns() {
  uint64_t due_ns = in_.owes_answer ? in_.gathers_until_ns : UINT64_MAX;
  if (tell_at_ns_ != 0) due_ns = std::min(due_ns, tell_at_ns_);
  for_each(attached_, [&](ReplicaId id) {
    const Outgoing& out = *peer_of(id)->out;
    if (out.fenced) due_ns = 0;
    if (out.flow->due_ns() == UINT64_MAX) return;
    if (!out.flow->has_room()) return dispatcher_.await_room(channel_);
    due_ns = std::min(due_ns, out.flow->due_ns());
  });
  return due_ns == UINT64_MAX ? due_ns : due_ns - std::min(due_ns, dispatcher_.look_at_clock());
}

std::vector<std::pair<std::string_view, uint64_t>> MessageEndpoint::counters() const {
  return {{"writes", counts_.writes},           {"repeated", counts_.repeated},
          {"forged", counts_.forged},           {"revoked", counts_.revoked},
          {"unreachable", counts_.unreachable}, {"broken", counts_.broken},
          {"reads_late", counts_.reads_late},   {"sessions", counts_.sessions}};
}

}  // namespace caisson::transport::message
