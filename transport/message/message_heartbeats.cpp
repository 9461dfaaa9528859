// SPDX-License-Identifier: BSD-3-Clause
#include "transport/message/message_heartbeats.hpp"

namespace caisson::transport::message {

namespace {

// Six probes in a row have to be lost, while later small beats arrive, before that is reported.
constexpr uint64_t kProbeEveryNs = 250'000'000;
constexpr uint64_t kProbesLostAfterNs = 6 * kProbeEveryNs;

}  // namespace

MessageHeartbeats::MessageHeartbeats(Dispatcher& dispatcher, const MessageOptions& options,
                                     uint64_t pause_ns)
    : dispatcher_(dispatcher),
      options_(options),
      pause_ns_(pause_ns),
      channel_(dispatcher.add(*this)),
      padding_(dispatcher.carrier().frame_bytes_max()) {}

MessageHeartbeats::~MessageHeartbeats() { dispatcher_.remove(channel_); }

Result<void> MessageHeartbeats::open() {
  Result<void> opened;
  for_each(options_.peers - just(options_.self), [&](ReplicaId id) {
    if (peer_of(id) != nullptr) return peer_of(id)->connection.set_round_trip(options_);
    auto peer = std::make_unique<Peer>(dispatcher_, options_, id);
    if (opened) opened = peer->connection.open(channel_, 0);
    if (!opened) return options_.peers.remove(id);
    peers_[id.value] = std::move(peer);
  });
  return opened;
}

// A Peer is never freed, because other pollers may be reading it.
Result<void> MessageHeartbeats::set_peers(const Reach& reach) {
  for_each(options_.peers - reach.peers - just(options_.self),
           [&](ReplicaId id) { peer_of(id)->connection.forget(); });
  options_.peers = reach.peers;
  options_.far_round_trip_ns = reach.far_round_trip_ns;
  return open();
}

std::vector<std::byte> MessageHeartbeats::introduction(ReplicaId id, uint64_t now_ns) {
  Peer* const peer = peer_of(id);
  return peer != nullptr ? peer->connection.introduction(now_ns) : std::vector<std::byte>{};
}

Code MessageHeartbeats::meet(ReplicaId id, Bytes introduction) {
  Peer* const peer = peer_of(id);
  if (peer == nullptr) return Code::not_found;
  const uint64_t before = peer->connection.peer_instance();
  const Code code = peer->connection.meet(introduction);
  if (peer->connection.peer_instance() != before) {
    peer->newest = peer->newest_full = 0;
    peer->heard = false;
  }
  return code;
}

void MessageHeartbeats::beat() {
  if (dispatcher_.carrier().ordered()) note_connections();
  if (dispatcher_.look_at_clock() < beat_at_ns_) return;
  beat_at_ns_ = dispatcher_.now_ns() + pause_ns_;
  // On an ordered carrier, a lost probe would hold up all later beats.
  const bool probes = !dispatcher_.carrier().ordered() && dispatcher_.now_ns() >= probe_at_ns_;
  if (probes) probe_at_ns_ = dispatcher_.now_ns() + kProbeEveryNs;
  for_each(options_.peers - just(options_.self), [&](ReplicaId id) {
    Peer& peer = *peer_of(id);
    const auto send = [&](size_t padding) {
      peer.connection.send(peer.connection.key(),
                           {.kind = Kind::beat, .sequence = peer.newest_full, .at = peer.newest},
                           {}, Bytes(padding_).first(padding));
    };
    // Beats fill a frame until the first echo. A node behind too small an MTU is then suspected
    // from its start on, and does not become the leader.
    if (probes || !peer.heard) send(peer.connection.piece_bytes());
    if (peer.heard) send(0);
  });
  dispatcher_.carrier().flush();
}

// A new connection gets a beat at once, so that a suspicion ends soon.
void MessageHeartbeats::note_connections() {
  for_each(options_.peers - just(options_.self), [&](ReplicaId id) {
    Peer& peer = *peer_of(id);
    const bool connected = peer.connection.stream().number != 0;
    if (connected == peer.connected.load(std::memory_order_relaxed)) return;
    peer.connected.store(connected, std::memory_order_relaxed);
    beat_at_ns_ = 0;
  });
}

bool MessageHeartbeats::take(const Frame& frame) {
  const Header& header = frame.header;
  const ReplicaId id{header.from};
  Peer* const peer = peer_of(id);
  if (peer == nullptr || header.kind != Kind::beat || header.number <= peer->newest ||
      !peer->connection.genuine(peer->connection.key(), frame)) {
    return false;
  }
  peer->newest = header.number;
  // The poller is awake anyway. So the beats of all nodes fall together, and share one wake-up.
  if (peer->connection.ordered() && dispatcher_.now_ns() + pause_ns_ / 2 >= beat_at_ns_)
    beat_at_ns_ = 0;
  if (!frame.rest.empty()) peer->newest_full = header.number;
  if (header.at > peer->echoed.load(std::memory_order_relaxed)) {
    peer->echoed.store(header.at, std::memory_order_relaxed);
    peer->heard = true;
    // The numbers of frames follow this node's clock.
    const bool lost = !dispatcher_.carrier().ordered() && header.sequence != 0 &&
                      header.at > header.sequence + kProbesLostAfterNs;
    peer->loses_full.store(lost, std::memory_order_relaxed);
  }
  return false;  // no work, so that an idle poller may nap
}

Beat MessageHeartbeats::read(ReplicaId id) const {
  const Peer* const peer = peer_of(id);
  if (peer == nullptr) return {};
  const uint64_t echoed = peer->echoed.load(std::memory_order_relaxed);
  return {echoed, false, echoed != 0, peer->connected.load(std::memory_order_relaxed),
          peer->loses_full.load(std::memory_order_relaxed)};
}

}  // namespace caisson::transport::message
