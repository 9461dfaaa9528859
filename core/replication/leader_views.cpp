// SPDX-License-Identifier: BSD-3-Clause
// How a leader changes the members (R24, R25). Each step is an entry of the log, so that the next
// leader completes the change:
//
//   intent   names the joining and leaving replicas; joining ones are caught up, and do not count
//   joint    the new voters and the outgoing ones both have to agree
//   settled  the new voters alone
//
// A view is in force once it is in the leader's log. The next one is appended only when the one
// before is committed (docs/protocol.md).
#include <algorithm>

#include "core/replication/leader.hpp"

namespace caisson::replication {

// Called when the view in force has changed, and when this replica begins to lead.
void Leader::follow_view() {
  const log::Membership& view = c_.membership();
  voters_ = view.voters;
  outgoing_ = view.outgoing;
  commit_voters_ = view.quorum.commits(static_cast<uint32_t>(voters_.count()));
  commit_outgoing_ = view.quorum.commits(static_cast<uint32_t>(outgoing_.count()));
  view_ = static_cast<uint32_t>(view.view.value);
  unsettled_ = !view.settled() || !view.voters.has(c_.options.self) || view.open();
  ReplicaSet members = view.members();
  members.remove(c_.options.self);
  departed_ = (departed_ | (followers_ - members)) - members;
  followers_ = members | departed_;
  // If the view names another region of a member than before, nothing is known of the new region
  // yet.
  for_each(members, [&](ReplicaId id) {
    Peer& peer = peers_[id.value];
    const uint64_t named = view.births[id.value];
    if (peer.answer == 0 || log::speaks_for(named, peer.birth, peer.region_id)) return;
    unseal(id, peer, 0);
    peer = Peer{};
  });
  follow_standbys();
}

Code Leader::append_view(log::Membership next) {
  next.view = View{c_.membership().view.value + 1};
  return put_view(next);
}

Code Leader::put_view(const log::Membership& next) {
  if (!consistent(next)) return Code::invalid;
  const Code code = append_own(log::Kind::view, log::encode_view(next));
  if (code != Code::ok) return code;
  follow_view();
  follower_.publish();  // the view may name this region by another id now
  return Code::ok;
}

// Checks that these replicas have lost their regions. ok: each has announced another region than
// the admitted one. exists: one still has its region · not_found: one has sent no `Hello`.
Code Leader::expect_memory_lost(ReplicaSet replicas) const {
  const log::Membership& now = c_.membership();
  Code code = Code::ok;
  for_each(replicas, [&](ReplicaId id) {
    if (anew_.has(id) && births_[id.value] != now.births[id.value]) return;
    const bool heard = id == c_.options.self || attached(id) || anew_.has(id);
    if (code != Code::exists) code = heard ? Code::exists : Code::not_found;
  });
  return code;
}

Code Leader::change_members(const MemberChange& change) {
  if (!serving()) return Code::not_leader;
  const log::Membership& now = c_.membership();
  if (change.view.value != 0 && change.view != now.view) return Code::wrong_view;
  if (const ReplicaSet both = change.add & change.remove; !both.empty()) {
    // A replica that is added and removed at once has a new region for its lost one. A lost region
    // with a vote has to leave before the new one may join. advance_view() sees to that.
    const ReplicaSet lost = both & now.electors();
    if (const Code code = expect_memory_lost(lost); code != Code::ok) return code;
    MemberChange first = change;
    first.add = change.add - lost;
    first.remove = change.remove - (both - lost);
    const ReplicaSet asked = returning_;
    const Code code = change_members(first);
    returning_ = code == Code::ok ? returning_ | lost : asked;
    return code;
  }
  log::Membership next = now;
  next.joining = (now.joining | change.add) - change.remove - now.electors();
  next.learners = (now.learners | change.learn) - change.remove - change.add;
  next.leaving = (now.leaving | (change.remove & now.voters)) - change.add;
  next.standbys = ((now.standbys - change.learn) | change.standby) & next.learners;
  // The bounds are those of the leader's configuration. Admitting a standby again renews them.
  if (!change.standby.empty()) next.standby_bounds = c_.options.standby_bounds;
  if (next.standbys.empty()) next.standby_bounds = {};
  if (!(change.learn & (now.electors() | now.joining)).empty()) return Code::exists;
  if (((change.add | change.learn) & change.remove).bits != 0) return Code::invalid;
  if (!(change.standby - next.standbys).empty()) return Code::invalid;
  if (((now.voters | next.joining) - next.leaving).empty()) return Code::invalid;
  Code code = Code::ok;
  for_each((change.add | change.learn) - now.electors(), [&](ReplicaId id) {
    // The view may name a region that was recreated since. The same request, made again, admits the
    // region that sent the latest `Hello`.
    const bool there = births_[id.value] == 0 || attached(id);
    if (now.members().has(id) && there) return;
    // A replica is admitted only after its `Hello`, because the region id in it counts from now on.
    if (births_[id.value] == 0) code = Code::not_found;
    if (code == Code::ok && c_.state.names().used() && !c_.reads_names.has(id))
      code = Code::wrong_version;
    next.births[id.value] = births_[id.value];
  });
  if (code != Code::ok) return code;
  for_each(change.remove - now.voters, [&](ReplicaId id) { next.births[id.value] = 0; });
  returning_ = returning_ - change.remove;
  next.view = now.view;
  if (next == now) return Code::ok;
  // One change at a time. An earlier one may still be amended until it is joint.
  if (now.joint() || c_.state.view_position() > c_.state.committed()) return Code::again;
  for_each(change.standby, [&](ReplicaId id) {
    const bool is_one = now.standbys.has(id) && now.births[id.value] == next.births[id.value];
    if (!is_one && !keeps_up(id)) code = Code::not_yet;
  });
  if (code != Code::ok) return code;
  return append_view(next);
}

// True if the joining replicas are in step, and have persisted the log through our trim point and
// through the view that names them (R25). They need these entries before they have a vote, because
// a voter is never given a new base. Later trims wait until the joining replicas have applied the
// entries.
bool Leader::caught_up(ReplicaSet joining) const {
  if (!(joining - in_sync_).empty()) return false;
  Offset needed = c_.state.trim_cursor().end;
  if (const auto named = c_.state.cursor_at(c_.state.view_position())) {
    needed = std::max(needed, named->end);
  }
  bool held = true;
  for_each(joining, [&](ReplicaId id) { held = held && peers_[id.value].persisted >= needed; });
  return held;
}

// A log that was founded by release 460d687 names no regions. This leader names them once every
// voter is attached and tells its region id, which nodes of that release do not. The view keeps its
// number, so that appends and reads see no change.
uint32_t Leader::name_regions() {
  const log::Membership& now = c_.membership();
  const auto region_id = [&](ReplicaId id) {
    return id == c_.options.self ? c_.durable.superblock().region_id : peers_[id.value].region_id;
  };
  bool all = now.open() && (now.voters - attached()).empty();
  for_each(now.voters, [&](ReplicaId id) { all = all && region_id(id) != 0; });
  if (!all) return 0;
  log::Membership next = now;
  for_each(now.voters, [&](ReplicaId id) {
    if (next.births[id.value] == 0) next.births[id.value] = region_id(id);
  });
  return put_view(next) == Code::ok ? 1 : 0;
}

uint32_t Leader::advance_view() {
  const log::Membership& now = c_.membership();
  if (!serving() || c_.state.view_position() > c_.state.committed()) return 0;
  if (now.settled()) return name_regions();
  log::Membership next = now;
  if (now.joint()) {
    for_each(now.outgoing - now.voters - now.learners,
             [&](ReplicaId id) { next.births[id.value] = 0; });
    next.outgoing = {};
    for_each(returning_ & (now.outgoing - now.voters - now.learners), [&](ReplicaId id) {
      if (expect_memory_lost(just(id)) != Code::ok) return;
      next.joining.add(id);
      next.births[id.value] = births_[id.value];
    });
  } else {
    // A joining replica gets its vote only once it holds all that the others hold (R25).
    if (!caught_up(now.joining)) return 0;
    next.outgoing = now.voters;
    next.voters = (now.voters | now.joining) - now.leaving;
    next.joining = next.leaving = {};
  }
  const bool left = now.joint();
  if (append_view(next) != Code::ok) return 0;
  if (left) returning_ = {};
  return 1;
}

// Departed replicas stay attached until they hold the view that leaves them out, and know that it
// is committed.
void Leader::release_departed(uint64_t now_ns) {
  if (departed_.empty()) {
    departed_ns_ = 0;
    return;
  }
  if (departed_ns_ == 0) departed_ns_ = now_ns;
  const bool settled = c_.membership().settled() && c_.state.view_position() <= told_committed_;
  if (now_ns - departed_ns_ < (settled ? c_.options.retry_ns : c_.options.quorum_patience_ns)) {
    return;
  }
  for_each(departed_, [&](ReplicaId id) {
    unseal(id, peers_[id.value], now_ns);
    peers_[id.value] = {};
  });
  followers_ = followers_ - departed_;
  departed_ = {};
  departed_ns_ = 0;
}

bool Leader::dismissed() const {
  return serving() && !(voters_ | outgoing_).has(c_.options.self) &&
         c_.state.view_position() <= c_.state.committed();
}

// ---- Handing over ----

Code Leader::hand_over(ReplicaId to, uint64_t now_ns) {
  if (!serving()) return Code::not_leader;
  if (to == c_.options.self) return Code::ok;
  if (!voters_.has(to)) return Code::not_found;
  if (!in_sync_.has(to) || c_.detector.suspected(to)) return Code::no_quorum;
  appoint(to, now_ns);
  return Code::ok;
}

// No replica suspects a live leader, so no follower would start an election. A leader that was
// removed therefore asks one voter after the other to take over, until one does.
uint32_t Leader::retire(uint64_t now_ns) {
  if (successor_.value != 0 || !dismissed()) return 0;
  const ReplicaSet ready = (voters_ & in_sync_).empty() ? voters_ : voters_ & in_sync_;
  ReplicaId next{static_cast<uint8_t>(__builtin_ctzll(ready.bits))};
  for_each(ready, [&](ReplicaId id) {
    if (next <= last_successor_ && id > last_successor_) next = id;
  });
  last_successor_ = next;
  appoint(next, now_ns);
  return 1;
}

void Leader::appoint(ReplicaId successor, uint64_t now_ns) {
  successor_ = successor;
  run_left_ = 0;  // appends wait from now on
  successor_told_ = false;
  successor_until_ns_ = now_ns + 4 * c_.options.retry_ns;
}

// Hands the lead to successor_. Appends wait until the hand-over has ended. The successor is told
// to take over once all entries are committed, and persisted in its own ring. It then has nothing
// to fetch, and no replica has entries to remove. It need not have read the entries yet, because it
// scans its ring when it seals itself. If it loses its connection, this leader attaches it again.
// If it has not taken over by successor_until_ns_, this leader takes appends again.
uint32_t Leader::pass_on(uint64_t now_ns) {
  if (now_ns >= successor_until_ns_) {
    successor_ = ReplicaId{};
    return 1;
  }
  const Peer& peer = peers_[successor_.value];
  if (successor_told_) return 0;
  const bool behind =
      c_.state.committed() != c_.state.tail().position || peer.persisted < c_.state.tail().end;
  if (behind) return 0;
  c_.outbox.send(successor_, control::Succeed{term_});
  successor_told_ = true;
  return 1;
}

}  // namespace caisson::replication
