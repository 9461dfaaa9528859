// SPDX-License-Identifier: BSD-3-Clause
// How the nodes of a running engine come, move and go.
#include <algorithm>

#include "base/text.hpp"
#include "core/config/address.hpp"
#include "core/config/sites.hpp"
#include "core/engine/catalogue/steward.hpp"
#include "core/engine/engine_impl.hpp"
#include "core/engine/files/log_backend.hpp"
#include "core/engine/logs/hosted_log.hpp"
#include "core/engine/messages/router.hpp"
#include "core/links/links.hpp"

namespace caisson::engine {

namespace {

// A control link that is down for so long has not just been dialled again (R63).
constexpr uint64_t kUnreachableAfterNs = 2'000'000'000;

Result<void> expect_sound_ids(const std::vector<PeerOptions>& all, ReplicaId self) {
  ReplicaSet ids;
  for (const PeerOptions& peer : all) {
    if (peer.id.value == 0 || peer.id.value > kReplicaIdMax || ids.has(peer.id))
      return fail(Code::invalid,
                  formatted("node {} is named twice, or its id is not allowed", peer.id));
    ids.add(peer.id);
  }
  if (ids.has(self)) return {};
  return fail(Code::invalid, formatted("the list of nodes lacks this one, node {}", self));
}

}  // namespace

std::vector<PeerOptions> EngineImpl::peers() const {
  const std::lock_guard lock(peers_mutex_);
  return peers_;
}

EngineOptions EngineImpl::with_present_peers() const {
  EngineOptions node = options_;
  node.peers = peers();
  return node;
}

EngineOptions EngineImpl::among(ReplicaSet hosts) const {
  EngineOptions node = with_present_peers();
  const ReplicaSet far = config::far_peers_of(node);
  std::erase_if(node.peers, [&](const PeerOptions& peer) {
    const bool has_log = hosts.empty() || hosts.has(peer.id);
    return peer.id != node.replica && !(has_log && fabric_->can_reach(peer.id, far.has(peer.id)));
  });
  return node;
}

transport::Reach EngineImpl::reach() const {
  const EngineOptions node = among({});
  transport::Reach all{others_of(node), config::far_peers_of(node)};
  for_each(all.far, [&](ReplicaId peer) {
    all.far_round_trip_ns[peer.value] = config::round_trip_us_to(node, peer) * 1000;
  });
  return all;
}

uint32_t EngineImpl::format_level() const {
  uint32_t level = log::kFormatLevelMin;
  for (const auto& each : logs_.all()) level = std::max(level, each->log.state().format_level());
  return level;
}

// The first log that rises keeps this node from going back, and makes it refuse older nodes. So
// that log waits for the whole cluster, even if it lives on few nodes. It does not wait for a spare
// that is down and has no log, because such a node may never have been started. It does
// wait for voters that were given up: if they came back and were refused for their release, they
// would never learn of it, and elect a leader of their own.
ReplicaSet EngineImpl::nodes_awaited_for_level() const {
  if (format_level() == log::kFormatLevelMax) return {};
  const links::Links* const links = router_->links();
  ReplicaSet older, down;
  for (const PeerOptions& peer : peers()) {
    if (peer.id == options_.replica) continue;
    const uint32_t reads = links != nullptr ? links->reads_level(peer.id) : 0;
    if (reads < log::kFormatLevelMax) (reads == 0 ? down : older).add(peer.id);
  }
  if (down.empty()) return older;
  ReplicaSet needed;
  if (const auto known = steward_->catalogue(); known->version != 0) {
    needed = known->nodes_that_are(catalogue::Part::voter) |
             known->nodes_that_are(catalogue::Part::standby) |
             known->nodes_that_are(catalogue::Part::given_up);
  }
  for (const auto& each : logs_.all()) {
    if ((down - needed).empty()) break;
    // The survivor of a recovery does not record which nodes were voters.
    if (each->log.parts().recovered.view != View{}) return older | down;
    needed = needed | each->log.published().membership.members();
  }
  return older | (down & needed);
}

control::FailureDetectorOptions EngineImpl::detection_of(const EngineOptions& options) {
  control::FailureDetectorOptions detection{
      options.suspect_after_us * 1000, options.link_hint_us * 1000,
      std::max(kUnreachableAfterNs, 2 * options.suspect_after_us * 1000)};
  for_each(config::far_peers_of(options), [&](ReplicaId peer) {
    detection.far_suspect_after_ns[peer.value] = config::suspect_after_us_of(options, peer) * 1000;
  });
  return detection;
}

// The heartbeats come first, because each poller reads those of its peers. Each log has a job of
// its own, so that the others get their turns while an adapter registers rings.
Result<void> EngineImpl::tell_peers_to_pollers() {
  const transport::Reach now = reach();
  const control::FailureDetectorOptions detection = detection_of(with_present_peers());
  Result<void> all;
  for (const auto& poller : pollers_) {
    poller->call_from_outside([&](uint64_t) {
      if (poller == pollers_.front()) {
        all = fabric_->heartbeats().set_peers(now);
        router_->node_exchange().set_peers(now.peers);
      }
      poller->set_peers(now, detection);
    });
  }
  for (const auto& each : logs_.all()) {
    tell_hosts(*each);  // so that no peer that is gone introduces itself again
    each->log.poller().call_from_outside([&](uint64_t) {
      if (auto set = each->log.endpoint().set_peers(now); !set) all = std::move(set);
      each->log.call();
    });
  }
  return all;
}

void EngineImpl::tell_peers_to_links(const std::vector<PeerOptions>& before,
                                     const std::vector<PeerOptions>& now) {
  for (const PeerOptions& peer : now) {
    const auto was = std::ranges::find(before, peer.id, &PeerOptions::id);
    if (was != before.end() && was->host == peer.host && was->port == peer.port) continue;
    links_->set_peer({peer.id, peer.host, peer.port});
    housekeeper_->say(false, formatted("replica {} is at {} now", peer.id,
                                       config::address_text(peer.host, peer.port)));
  }
  for (const PeerOptions& peer : before) {
    if (std::ranges::count(now, peer.id, &PeerOptions::id) != 0) continue;
    links_->remove_peer(peer.id);
    housekeeper_->say(false, formatted("replica {} is no node of this cluster any more", peer.id));
  }
}

Result<void> EngineImpl::set_peers(const std::vector<PeerOptions>& all) {
  const std::lock_guard lock(changing_);
  if (closed()) return fail(Code::closed, "the engine is closed");
  if (auto sound = expect_sound_ids(all, options_.replica); !sound) return sound;
  std::vector<PeerOptions> now = all;
  std::ranges::sort(now, {}, [](const PeerOptions& peer) { return peer.id.value; });
  for (PeerOptions& peer : now) {
    // Shared memory keeps the paths of its start.
    const auto first = std::ranges::find(options_.peers, peer.id, &PeerOptions::id);
    if (first != options_.peers.end()) peer.directory = first->directory;
  }
  {
    // The links come first, because they drop a fabric's wish to dial an unknown peer.
    const std::lock_guard of_peers(peers_mutex_);
    tell_peers_to_links(std::exchange(peers_, now), now);
  }
  if (auto told = tell_peers_to_pollers(); !told) return told;
  const ReplicaSet missing = others_of(with_present_peers()) - reach().peers;
  if (missing.empty()) return {};
  return fail(
      Code::unsupported,
      formatted(
          "the fabric \"{}\" of node {} cannot take in node {} while it runs: restart this node",
          fabric_->traits().name, options_.replica, missing.lowest()));
}

}  // namespace caisson::engine
