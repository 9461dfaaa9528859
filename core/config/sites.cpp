// SPDX-License-Identifier: BSD-3-Clause
#include "core/config/sites.hpp"

#include <algorithm>

namespace caisson::config {

namespace {

// TCP may need several retransmissions in a row, and doubles its wait for each.
constexpr uint64_t kFarRoundTripsOfASilence = 20;

const PeerOptions& peer_numbered(const EngineOptions& options, ReplicaId id) {
  static const PeerOptions kUnknown;
  const auto found = std::ranges::find(options.peers, id, &PeerOptions::id);
  return found != options.peers.end() ? *found : kUnknown;
}

}  // namespace

ReplicaSet far_peers_of(const EngineOptions& options) {
  const std::string& here = peer_numbered(options, options.replica).site;
  ReplicaSet far;
  for (const PeerOptions& peer : options.peers) {
    if (peer.site != here) far.add(peer.id);
  }
  return far;
}

uint64_t round_trip_us_to(const EngineOptions& options, ReplicaId peer) {
  if (!far_peers_of(options).has(peer)) return options.round_trip_us;
  const uint64_t named = std::max(peer_numbered(options, options.replica).round_trip_us,
                                  peer_numbered(options, peer).round_trip_us);
  return std::max(options.round_trip_us, named != 0 ? named : kFarRoundTripUsDefault);
}

uint64_t suspect_after_us_of(const EngineOptions& options, ReplicaId peer) {
  if (!far_peers_of(options).has(peer)) return options.suspect_after_us;
  return std::max(options.suspect_after_us,
                  kFarRoundTripsOfASilence * round_trip_us_to(options, peer));
}

EngineOptions near_part_of(EngineOptions options) {
  const ReplicaSet far = far_peers_of(options);
  std::erase_if(options.peers, [&](const PeerOptions& peer) { return far.has(peer.id); });
  return options;
}

EngineOptions far_part_of(EngineOptions options) {
  const ReplicaSet kept = far_peers_of(options) | just(options.replica);
  std::erase_if(options.peers, [&](const PeerOptions& peer) { return !kept.has(peer.id); });
  options.choose_fabric(FabricKind::tcp);
  return options;
}

}  // namespace caisson::config
