// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/reports/reporter.hpp"

#include "core/engine/poller/poller.hpp"
#include "core/replication/leader/ring_room.hpp"

namespace caisson::engine {

namespace {

// A ring with less room is full, even if no append waits at the moment.
constexpr uint64_t kRoomMinBytes = 4096;

// Returns the voters whose region replaced a lost one, as far back as the log reaches.
ReplicaSet replaced_in(const std::vector<log::ViewRun>& views) {
  ReplicaSet replaced;
  const log::Membership& now = views.back().membership;
  for (const log::ViewRun& view : views) {
    const log::Membership& then = view.membership;
    for_each(now.voters, [&](ReplicaId id) {
      const uint64_t before = then.births[id.value];
      const bool another = before != 0 && before != now.births[id.value];
      if (another || !then.electors().has(id)) replaced.add(id);
    });
  }
  return replaced;
}

}  // namespace

Reporter::Reporter(const LogOptions& log, const replication::Replica& replica, Poller& poller)
    : log_(log),
      self_(poller.options().self),
      replica_(replica),
      poller_(poller),
      last_status_(replica.status()) {
  status_.store(last_status_);
}

Reporter::Changes Reporter::publish(uint64_t now_ns, bool appends_held_back) {
  published_ns_ = now_ns;
  busy_turns_ = 0;
  led_ = replica_.leading();
  const replication::ReplicaStatus status = replica_.status();
  status_.store(status);
  leading_.store(led_.value, std::memory_order_release);
  const Changes changes{
      status.promised != last_status_.promised || status.leader != last_status_.leader,
      now_ns - followers_ns_ >= kPublicationNs};
  stale_ = !changes.followers;
  if (changes.followers) publish_followers(status, appends_held_back, now_ns);
  report_changes(last_status_, status);
  last_status_ = status;
  note_condition();
  return changes;
}

void Reporter::report_changes(const replication::ReplicaStatus& before,
                              const replication::ReplicaStatus& now) {
  Event event;
  event.log = &log_;
  event.role = now.role;
  event.replica = now.leader;
  event.term = now.term;
  event.committed = now.marks.committed;
  event.evidence = now.detected_by;
  const auto put = [&](Event::Kind kind) {
    event.kind = kind;
    poller_.events().put(event);
  };
  if (now.role != before.role) put(Event::Kind::role);
  if (now.leader != before.leader || (now.term != before.term && now.leader.value != 0)) {
    put(Event::Kind::leader);
  }
  if (now.repairs != before.repairs) put(Event::Kind::repair);
  if (now.faults != before.faults && !now.poisoned) put(Event::Kind::fault);
  event.at = now.scrub.findings;
  if (now.scrub.findings != before.scrub.findings) put(Event::Kind::corrupt);
  event.at = now.scrub.repaired;
  if (now.scrub.repaired != before.scrub.repaired) put(Event::Kind::repaired);
  if (now.stalls != before.stalls) put(Event::Kind::stalled);
  event.at = now.format_level;
  if (now.format_level != before.format_level) put(Event::Kind::format_level);
}

void Reporter::publish_followers(const replication::ReplicaStatus& status, bool appends_held_back,
                                 uint64_t now_ns) {
  followers_ns_ = now_ns;
  Followers followers;
  followers.count = static_cast<uint32_t>(replica_.peers(followers.all));
  const auto all = std::span(followers.all).first(followers.count);
  followers.replaced = replaced_in(replica_.log().views());
  const log::LogState& log = replica_.log();
  const bool full = log.window_end() - status.tail_end <
                    replication::headroom_bytes(log_.ring_bytes, status.has_names) + kRoomMinBytes;
  using Room = StepWatch::Room;
  const Room room = full ? Room::none : appends_held_back ? Room::too_little : Room::enough;
  followers.steps = steps_.look(status, all, room, now_ns);
  followers_.store(followers);
  slow_ = at_bound_ = {};
  for (const replication::PeerStatus& peer : all) {
    if (peer.lag.at_bound) at_bound_.add(peer.id);
    if (peer.slow) slow_.add(peer.id);
  }
}

void Reporter::note_condition() {
  LogCondition now;
  if (led_ != Term{}) {
    now = {self_, led_, {}, {}, slow_, at_bound_};
  } else if (last_status_.leader != self_ && last_status_.leader != ReplicaId{}) {
    now.leader = last_status_.leader;
    now.term = last_status_.term;
  }
  now.view = replica_.log().view_at(replica_.log().committed()).membership.view;
  now.suspected = poller_.suspected_by_node();
  if (conditions_.note(now)) poller_.waiting_room().wake_all();
}

}  // namespace caisson::engine
