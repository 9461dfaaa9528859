// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/reporter.hpp"

#include "core/engine/poller.hpp"

namespace caisson::engine {

namespace {

// A live follower that stops taking its leader's writes takes them again within this time. If it
// does not, this is reported.
constexpr uint64_t kReconnectBudgetNs = 1'000'000'000;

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

Reporter::Reporter(const LogOptions& log, const replication::Replica& replica, const Upkeep& upkeep,
                   Poller& poller)
    : log_(log),
      self_(poller.options().self),
      replica_(replica),
      upkeep_(upkeep),
      poller_(poller),
      last_status_(replica.status()) {
  status_.store(last_status_);
}

Reporter::Changes Reporter::publish(uint64_t now_ns) {
  published_ns_ = now_ns;
  busy_turns_ = 0;
  led_ = replica_.leading();
  const replication::ReplicaStatus status = replica_.status();
  status_.store(status);
  leading_.store(led_.value, std::memory_order_release);
  const Changes changes{
      status.promised != last_status_.promised || status.leader != last_status_.leader,
      now_ns - followers_ns_ >= kPublicationNs};
  if (changes.followers) {
    followers_ns_ = now_ns;
    Followers followers;
    followers.count = static_cast<uint32_t>(replica_.peers(followers.all));
    followers.replaced = replaced_in(replica_.log().views());
    followers_.store(followers);
    report_pace(followers);
    report_connections(followers, now_ns);
  }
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
  if (now.replaced && !before.replaced) put(Event::Kind::replaced);
  if (now.repairs != before.repairs) put(Event::Kind::repair);
  if (now.orphans.full && !before.orphans.full) put(Event::Kind::no_room);
  if (now.faults != before.faults && !now.poisoned) put(Event::Kind::fault);
  event.at = now.poison.at;
  if (now.poisoned && !before.poisoned) {
    put(upkeep_.file_deleted() ? Event::Kind::deleted : Event::Kind::poison);
  }
  if (now.forgot && !before.forgot) put(Event::Kind::forgot);
  // Each new leader or candidate finds the same contradiction again, so it is reported only once.
  if (now.contradiction.through.value != 0 && now.contradiction != contradiction_) {
    contradiction_ = now.contradiction;
    event.committed = contradiction_.from;
    event.at = contradiction_.through.value;
    put(Event::Kind::contradicts);
  }
  event.committed = now.marks.committed;
  event.code = now.stuck_by;
  if (now.stuck != before.stuck) put(now.stuck ? Event::Kind::stuck : Event::Kind::unstuck);
  event.at = now.scrub.findings;
  if (now.scrub.findings != before.scrub.findings) put(Event::Kind::corrupt);
  event.at = now.scrub.repaired;
  if (now.scrub.repaired != before.scrub.repaired) put(Event::Kind::repaired);
  event.at = static_cast<uint64_t>(now.disk_error);
  if (now.disk_error != before.disk_error) put(Event::Kind::disk_failed);
  if (now.stalls != before.stalls) put(Event::Kind::stalled);
  const log::Membership &was = before.membership, &is = now.membership;
  const auto put_for = [&](ReplicaSet whom, Event::Kind kind) {
    for_each(whom, [&](ReplicaId id) {
      event.replica = id;
      put(kind);
    });
  };
  put_for(((was.voters - was.learners) & is.learners) - is.away, Event::Kind::demoted);
  put_for(is.away - was.away, Event::Kind::away);
  put_for((was.away - is.away) & is.voters, Event::Kind::returned);
}

void Reporter::report_pace(const Followers& followers) {
  ReplicaSet slow;
  at_bound_ = {};
  for (uint32_t i = 0; i < followers.count; ++i) {
    if (followers.all[i].lag.at_bound) at_bound_.add(followers.all[i].id);
    if (followers.all[i].slow) slow.add(followers.all[i].id);
  }
  const auto put = [&](ReplicaSet whom, Event::Kind kind) {
    for_each(whom, [&](ReplicaId id) {
      Event event;
      event.kind = kind;
      event.log = &log_;
      event.replica = id;
      poller_.events().put(event);
    });
  };
  put(slow - slow_, Event::Kind::slow);
  put(slow_ - slow, Event::Kind::keeps_pace);
  slow_ = slow;
}

// Reports each follower that takes this leader's writes again, at most once a second. Also reports
// a live follower that has not taken them for a whole second.
void Reporter::report_connections(const Followers& followers, uint64_t now_ns) {
  if (led_ != connected_term_) {
    connected_term_ = led_;
    connections_.fill({false, false, now_ns, 0, {}});
  }
  if (led_ == Term{}) return;
  const auto put = [&](ReplicaId id, Event::Kind kind, Connection& connection) {
    Event event;
    event.kind = kind;
    event.log = &log_;
    event.replica = id;
    event.term = led_;
    event.at = now_ns - connection.since_ns;
    connection.told_ns = now_ns;
    poller_.events().put(event);
  };
  for (uint32_t i = 0; i < followers.count; ++i) {
    const replication::PeerStatus& peer = followers.all[i];
    Connection& connection = connections_[peer.id.value];
    if (peer.contradiction.through.value != 0 && peer.contradiction != connection.contradiction) {
      connection.contradiction = peer.contradiction;
      Event event;
      event.kind = Event::Kind::contradicted_by;
      event.log = &log_;
      event.replica = peer.id;
      event.committed = peer.contradiction.from;
      event.at = peer.contradiction.through.value;
      poller_.events().put(event);
    }
    if (peer.attached != connection.attached) {
      const bool often =
          now_ns - connection.told_ns < kReconnectBudgetNs && connection.told_ns != 0;
      if (peer.attached && (connection.missed || !often)) {
        put(peer.id, Event::Kind::written_to, connection);
      }
      connection = {peer.attached, false, now_ns, connection.told_ns, connection.contradiction};
    } else if (!peer.attached && !peer.suspected && !connection.missed &&
               now_ns - connection.since_ns >= kReconnectBudgetNs) {
      put(peer.id, Event::Kind::parted, connection);
      connection.missed = true;
    }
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
