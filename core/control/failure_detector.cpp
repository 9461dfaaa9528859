// SPDX-License-Identifier: BSD-3-Clause
#include "core/control/failure_detector.hpp"

#include <algorithm>

namespace caisson::control {

std::string_view name(Evidence evidence) {
  switch (evidence) {
    case Evidence::none: return "none";
    case Evidence::silence: return "silence";
    case Evidence::death_notice: return "death_notice";
    case Evidence::link_dropped: return "link_dropped";
  }
  return "unknown";
}

FailureDetector::FailureDetector(const FailureDetectorOptions& options,
                                 transport::Heartbeats& heartbeats, transport::ReplicaSet peers)
    : options_(options), heartbeats_(heartbeats), members_(peers) {}

uint32_t FailureDetector::poll(uint64_t now_ns) {
  heartbeats_.beat();
  const bool slept = polled_ns_ == 0 || now_ns - polled_ns_ > options_.suspect_after_ns / 2;
  polled_ns_ = now_ns;
  due_ns_ = UINT64_MAX;
  uint32_t changes = 0;
  for_each(members_, [&](ReplicaId id) {
    Peer& peer = peers_[id.value];
    const transport::Beat beat = heartbeats_.read(id);
    if (slept) peer.heard_ns = now_ns;
    if (peer.link_down && (slept || peer.dropped_ns == 0)) peer.dropped_ns = now_ns;
    if (peer.link_down && now_ns - peer.dropped_ns >= options_.unreachable_after_ns)
      unreachable_.add(id);
    const uint64_t patience_ns =
        std::max(options_.suspect_after_ns, options_.far_suspect_after_ns[id.value]);
    Evidence evidence = Evidence::none;
    if (beat.known && beat.counter != peer.counter && !beat.dead) {
      peer.counter = beat.counter;
      peer.heard_ns = now_ns;
    } else if (beat.dead) {
      evidence = Evidence::death_notice;
    } else {
      // An idle peer beats seldom. It was woken when its link dropped, so its silence counts from
      // then on.
      const uint64_t hint_from_ns = std::max(peer.heard_ns, peer.dropped_ns);
      if (silence_ns(id) >= patience_ns) {
        evidence = Evidence::silence;
      } else if (peer.link_down && !beat.connected &&
                 now_ns - hint_from_ns >= options_.link_hint_ns) {
        evidence = Evidence::link_dropped;
      }
    }
    const bool suspected = evidence != Evidence::none;
    if (suspected != peer.suspected) {
      peer.suspected = suspected;
      ++changes;
    }
    peer.evidence = evidence;  // a death notice may follow the silence
    if (suspected) return;
    due_ns_ = std::min(due_ns_, peer.heard_ns + patience_ns);
    if (peer.link_down && !beat.connected)
      due_ns_ = std::min(due_ns_, std::max(peer.heard_ns, peer.dropped_ns) + options_.link_hint_ns);
  });
  return changes;
}

bool FailureDetector::hint_pending() const {
  bool pending = false;
  for_each(members_,
           [&](ReplicaId id) { pending |= peers_[id.value].link_down && !suspected(id); });
  return pending;
}

void FailureDetector::set_peers(const FailureDetectorOptions& options,
                                transport::ReplicaSet peers) {
  for_each(peers - members_, [&](ReplicaId id) { peers_[id.value] = {.heard_ns = polled_ns_}; });
  for_each(members_ - peers, [&](ReplicaId id) {
    peers_[id.value] = {.suspected = true, .evidence = Evidence::silence};
  });
  options_ = options;
  members_ = peers;
  unreachable_ = unreachable_ & peers;
  due_ns_ = 0;
}

void FailureDetector::on_link(ReplicaId peer, bool up) {
  if (peer.value > kReplicaIdMax) return;
  peers_[peer.value].link_down = !up;
  peers_[peer.value].dropped_ns = 0;
  if (up) unreachable_.remove(peer);
}

}  // namespace caisson::control
