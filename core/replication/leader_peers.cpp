// SPDX-License-Identifier: BSD-3-Clause
// How a leader gets access to its followers' rings, and catches the followers up.
#include <algorithm>

#include "core/replication/history.hpp"
#include "core/replication/leader.hpp"

namespace caisson::replication {

ReplicaSet Leader::attached() const {
  ReplicaSet set = just(c_.options.self);
  for_each(followers_, [&](ReplicaId id) {
    if (attached(id)) set.add(id);
  });
  return set;
}

size_t Leader::peers(std::span<PeerStatus> out) const {
  size_t count = 0;
  if (!active_) return count;
  for_each(followers_ - departed_, [&](ReplicaId id) {
    if (count == out.size()) return;
    const Peer& peer = peers_[id.value];
    PeerStatus& status = out[count++];
    status = {id,         attached(id), in_sync_.has(id),   c_.detector.suspected(id),
              peer.slow,  peer.refused, peer.validated_end, peer.caught_from,
              peer.posted};
    status.contradiction = peer.contradiction;
    if (!standbys_.has(id)) return;
    status.standby = true;
    status.lag = lag_of(peer);
  });
  return count;
}

void Leader::unseal(ReplicaId id, Peer& peer, uint64_t now_ns) {
  c_.endpoint.detach(id);
  in_sync_.remove(id);
  told_.remove(id);
  peer.held = held_by(peer);
  peer.phase = Phase::unsealed;
  peer.placed = peer.persisted = Offset{0};
  peer.starved = peer.kept_up = peer.slow = false;
  peer.retry_ns = now_ns;
}

void Leader::ask_grant(ReplicaId id, Peer& peer, uint64_t now_ns) {
  peer.phase = Phase::granting;
  peer.retry_ns = now_ns + c_.options.retry_ns;
  c_.outbox.send(id, control::GrantRequest{term_, nonce_, peer.answer, peer.divergence});
}

void Leader::on_seal_reply(ReplicaId from, const control::SealReply& reply, uint64_t now_ns) {
  if (reply.term != term_ || reply.nonce != nonce_ || !followers_.has(from)) return;
  if (reply.code != Code::ok && reply.code != Code::damaged) return;
  // The view names another region of this replica, so the one that answers was never admitted.
  const uint64_t named = c_.membership().births[from.value];
  if (!log::speaks_for(named, reply.birth, reply.region_id)) return;
  Peer& peer = peers_[from.value];
  // Each region numbers its answers. A late one describes a ring that has changed since.
  if (reply.answer <= peer.answer) return;
  peer.birth = reply.birth;
  peer.region_id = reply.region_id;
  peer.answer = reply.answer;
  unseal(from, peer, now_ns + c_.options.retry_ns);
  const History theirs{reply.trim, reply.tail, reply.epochs};
  if (!consistent(theirs)) return;
  if (c_.state.names().used() && !reply.reads_names) {
    peer.refused = Code::wrong_version;
    return refused(from, peer, now_ns);
  }
  if (reply.persistence == Persistence::none) {  // it cannot persist, so its copies must not count
    peer.phase = Phase::lost;
    peer.retry_ns = now_ns + 20 * c_.options.retry_ns;
    return;
  }
  const auto common = last_common(history_of(c_.state), theirs);
  peer.contradiction = {};
  if (!common.has_value() || *common < reply.committed) {
    // The replica holds committed entries that our log lacks, or one of the logs was trimmed beyond
    // their last common entry. This leader does not write there, so that no committed entry is
    // overwritten (P13).
    if (common.has_value()) peer.contradiction = {*common + 1, reply.committed};
    peer.phase = Phase::lost;
    peer.retry_ns = now_ns + 20 * c_.options.retry_ns;
    if (reply.committed < c_.state.trimmed()) rebase(from, peer, now_ns);
    return;
  }
  auto divergence = c_.state.cursor_at(*common);
  if (!divergence.has_value()) return;
  divergence->term = c_.state.term_at(*common);
  peer.divergence = *divergence;
  peer.incarnation = reply.incarnation;
  peer.head = reply.trim.end;
  if (reply.grant.has_value() && peer.divergence == reply.tail) {
    return open(from, peer, *reply.grant, now_ns);
  }
  ask_grant(from, peer, now_ns);
}

void Leader::on_grant_reply(ReplicaId from, const control::GrantReply& reply, uint64_t now_ns) {
  if (reply.term != term_ || reply.nonce != nonce_ || !followers_.has(from)) return;
  Peer& peer = peers_[from.value];
  if (peer.phase != Phase::granting || reply.answer != peer.answer) return;
  // Two new regions may use the same answer number, so the region id has to match, too. Nodes of
  // earlier releases do not send it.
  if (reply.birth != 0 && reply.birth != peer.birth) return;
  // again: the replica's ring has changed since the answer that the request was computed from.
  // not_yet: its fabric does not know ours yet.
  if (reply.code == Code::again || reply.code == Code::not_yet) {
    unseal(from, peer, reply.code == Code::again ? now_ns : now_ns + c_.options.retry_ns);
    return;
  }
  if (reply.code != Code::ok) return refused(from, peer, now_ns);
  open(from, peer, reply.grant, now_ns);
}

// Asks again only after a longer time, because the obstacle at the replica, such as a full salvage
// area or a damaged log, passes slowly, if at all.
void Leader::refused(ReplicaId id, Peer& peer, uint64_t now_ns) {
  unseal(id, peer, now_ns + 10 * c_.options.retry_ns);
}

void Leader::open(ReplicaId id, Peer& peer, const transport::Grant& grant, uint64_t now_ns) {
  peer.refused = c_.endpoint.attach(id, grant, peer.divergence.end);
  if (peer.refused != Code::ok) return refused(id, peer, now_ns);
  opened(id, peer, now_ns);
  advance();
}

void Leader::opened(ReplicaId id, Peer& peer, uint64_t now_ns) {
  peer.phase = Phase::attached;
  peer.held = {peer.divergence.end, peer.divergence.position, 0};
  peer.posted = peer.placed = peer.persisted = peer.divergence.end;
  peer.validated_end = peer.tended_end = peer.divergence.end;
  peer.vouched = peer.divergence;
  peer.moved_ns = peer.pace_ns = now_ns;
  peer.caught_from = peer.posted;
  // The replica usually lacks little, and this leader may be waiting for its quorum, so the
  // catch-up begins at once.
  allow_catch_up(now_ns);
  catch_up_allowance_ = std::max(catch_up_allowance_, kCatchUpBytes);
  catch_up(id, peer, now_ns);
}

void Leader::take_over(ReplicaId from, const control::SealReply& reply, uint64_t now_ns) {
  Peer& peer = peers_[from.value];
  peer.divergence = reply.tail;
  peer.birth = reply.birth;
  peer.region_id = reply.region_id;
  peer.answer = reply.answer;
  peer.incarnation = reply.incarnation;
  peer.head = reply.trim.end;
  opened(from, peer, now_ns);
}

// Has a replica start over after our trim point. Only for one without a vote, because a voter may
// hold the last copy of an acknowledged entry.
void Leader::rebase(ReplicaId id, Peer& peer, uint64_t now_ns) {
  if (c_.state.possible_voters().has(id)) return;
  // A base that is trimmed before the replica takes it has to be given anew, and under a steady
  // load this could go on for ever. So trims wait for the replica, but half of the time at most,
  // because it may never take the base.
  const uint64_t patience_ns = kBaseRetries * c_.options.retry_ns;
  if (now_ns >= peer.based_until_ns + patience_ns) peer.based_until_ns = now_ns + patience_ns;
  c_.outbox.send(id, control::Rebase{term_, nonce_, peer.answer, c_.state.trim_cursor(),
                                     c_.state.views().front()});
}

void Leader::on_hello(ReplicaId from, const control::Hello& hello, uint64_t now_ns) {
  const log::Membership& view = c_.membership();
  births_[from.value] = hello.birth;
  if (!view.members().has(from) || hello.birth != view.births[from.value]) {
    anew_.add(from);
    peers_[from.value].contradiction = {};
    // The region that this leader wrote to is gone for good.
    if (attached(from) && !departed_.has(from)) unseal(from, peers_[from.value], now_ns);
    if (standbys_.has(from)) {
      peers_[from.value].held = {};
      limit_ = Offset{0};
    }
    return;
  }
  anew_.remove(from);
  Peer& peer = peers_[from.value];
  if (peer.phase == Phase::attached && hello.promised < term_)
    return;  // this `Hello` was sent before our seal
  // A replica that sends `Hello` follows no leader, so it has ended our grant.
  if (peer.phase == Phase::attached ||
      (peer.phase != Phase::unsealed && peer.incarnation != hello.incarnation)) {
    unseal(from, peer, now_ns);
  }
  // The application there may have installed the state that was missing.
  if (peer.phase == Phase::lost && !c_.state.possible_voters().has(from))
    unseal(from, peer, now_ns);
  if (peer.phase == Phase::unsealed) tend(from, peer, now_ns);
}

// Returns the term under which the replica published its cell.
Term Leader::read_cell(ReplicaId id, Peer& peer) {
  const transport::TargetCell cell = c_.endpoint.target_cell(id);
  // The values count only if they were published in this term and by this incarnation (P11).
  if (cell.term == term_ && cell.incarnation == peer.incarnation) {
    peer.head = std::max(peer.head, cell.head);
    peer.validated_end = std::max(peer.validated_end, cell.validated_end);
  }
  return cell.term;
}

// Appends and catching up share the poller and its way to memory. So old entries are copied at a
// limited rate, in pieces. Two bytes may always be copied for each appended one, because the
// replicas would otherwise never catch up under load.
void Leader::allow_catch_up(uint64_t now_ns) {
  const uint64_t rate = c_.options.catch_up_bytes_per_s;
  constexpr uint64_t kLongest_ns = 10'000'000;
  if (now_ns - allowed_ns_ > kLongest_ns) allowed_ns_ = now_ns - std::min(now_ns, kLongest_ns);
  const uint64_t earned = rate * (now_ns - allowed_ns_) / 1'000'000'000;
  // Advance only by the time for which bytes were allowed. At a slow rate, the rest would otherwise
  // be rounded away each time.
  allowed_ns_ += std::min(now_ns - allowed_ns_, earned * 1'000'000'000 / rate);
  const uint64_t appended = fanned_end_ > allowed_end_ ? fanned_end_ - allowed_end_ : 0;
  allowed_end_ = fanned_end_;
  catch_up_allowance_ = std::min(catch_up_allowance_ + earned, kCatchUpBytes) + 2 * appended;
}

bool Leader::mend(const log::Cursor& at, uint64_t now_ns) {
  if (now_ns < mend_ns_) return false;
  mend_ns_ = now_ns + c_.options.retry_ns;
  rotten_ = !mender_.mend(at, own_persisted_);
  return !rotten_;
}

// Verifies our own copy before it is written to the replica, and repairs it if needed. A corrupt
// copy would be counted there, although no replica could read it (P12). Returns where the good
// bytes end, at `end` or before.
Offset Leader::vouch(Peer& peer, Offset end, uint64_t now_ns) {
  while (peer.vouched.end < end) {
    const log::Step next = log::step(c_.state.ring(), peer.vouched, own_persisted_);
    if (next.reason == log::Break::none) {
      peer.vouched = next.next;
    } else if (!mend(peer.vouched, now_ns)) {
      return peer.vouched.end;
    }
  }
  return end;
}

uint32_t Leader::catch_up(ReplicaId id, Peer& peer, uint64_t now_ns) {
  if (in_sync_.has(id)) return 0;
  // Trims do not wait for a replica without a vote, so the entries that it lacks may be gone.
  if (peer.posted < c_.state.trim_cursor().end) {
    unseal(id, peer, 0);
    return 1;
  }
  const Offset until = std::min(own_persisted_, room_of(peer));
  const uint64_t wanted = until > peer.posted ? until - peer.posted : 0;
  uint64_t bytes = std::min(wanted, catch_up_allowance_) / kCacheLineBytes * kCacheLineBytes;
  if (bytes < std::min(wanted, kCatchUpPieceBytes)) bytes = 0;
  if (bytes > 0) {
    catch_up_allowance_ -= bytes;
    bytes = vouch(peer, peer.posted + bytes, now_ns) - peer.posted;
    peer.starved = bytes == 0;
  }
  if (bytes > 0) {
    c_.endpoint.write(id, peer.posted, bytes);
    peer.posted = peer.posted + bytes;
    c_.endpoint.complete_through(just(id), false, peer.posted);
  }
  if (peer.posted == fanned_end_ && staged_ == 0) {
    in_sync_.add(id);
    limit_ = room_end_ = Offset{0};  // this follower limits appends, too, from now on
  }
  return bytes > 0 ? 1 : 0;
}

// A replica grants together with its seal reply if its log ends in the term that this returns. 0:
// it has to wait for a grant request. That is so until our log ends in our own term, because the
// adopted log may be shorter than a replica's log that ends in the same term. And it is so for a
// replica without a vote, because that one may need a new base first.
Term Leader::grant_along(ReplicaId id) const {
  const bool fits = c_.state.batch_tail().term == term_ && c_.membership().electors().has(id);
  return fits ? term_ : Term{0};
}

uint32_t Leader::tend(ReplicaId id, Peer& peer, uint64_t now_ns) {
  const bool due = now_ns >= peer.retry_ns;
  switch (peer.phase) {
    case Phase::unsealed:
      if (!due) return 0;
      peer.retry_ns = now_ns + c_.options.retry_ns;
      c_.outbox.send(id, control::Seal{term_, nonce_, c_.membership().view, grant_along(id),
                                       c_.remembered[id.value], peer.contradiction});
      return 1;
    case Phase::granting:
      if (!due) return 0;
      ask_grant(id, peer, now_ns);
      return 1;
    case Phase::lost:
      // Try again, because the replica's log may be longer by now: writes of an earlier leader were
      // under way.
      if (due) unseal(id, peer, now_ns + c_.options.retry_ns);
      return 0;
    case Phase::attached: break;
  }
  if (c_.detector.evidence(id) == control::Evidence::death_notice) {
    // The memory of this replica would go on taking writes, but no process validates them. The
    // replica counts again once it answers a seal (R20).
    unseal(id, peer, now_ns + c_.options.retry_ns);
    return 1;
  }
  if (read_cell(id, peer) > term_) {
    // The replica has promised a later term, so this leader seals it again. The refusal names that
    // term, and this leader steps down. It may learn of the term in no other way: the later leader
    // sends nothing to a replica that it has removed, and no write of an idle leader is rejected.
    unseal(id, peer, now_ns);
    return 1;
  }
  // Remembers that the replica's copy counted for this committed position. If its region lacks the
  // entry later, it has no vote (P27).
  log::Remembered& known = c_.remembered[id.value];
  if (serving() && peer.persisted >= committed_cursor_.end && known.region_id == peer.id()) {
    known.committed = std::max(known.committed, committed_cursor_.position);
  }
  const bool moved = peer.validated_end != peer.tended_end;
  peer.tended_end = peer.validated_end;
  if (moved || peer.validated_end >= peer.persisted) peer.moved_ns = now_ns;
  if (!c_.detector.suspected(id) && now_ns - peer.moved_ns > c_.options.fault_after_ns) {
    // The entries that the replica persisted do not validate (P12). A new seal makes it scan its
    // ring, and the repair starts at its tail.
    unseal(id, peer, now_ns);
    return 1;
  }
  judge_pace(id, peer, now_ns);
  keep_in_step(id, peer, now_ns);
  return moved ? 1 : 0;
}

// After a pause of this process, or a jump of the clock, the silence of a replica proves nothing,
// because this leader did not listen for so long. So the gap does not count.
void Leader::excuse(uint64_t gap_ns, uint64_t now_ns) {
  if (gap_ns <= std::min(c_.options.fault_after_ns, c_.options.quorum_patience_ns) / 2) return;
  alive_ns_ = std::min(alive_ns_ + gap_ns, now_ns);
  for_each(followers_, [&](ReplicaId id) {
    Peer& peer = peers_[id.value];
    peer.moved_ns = std::min(peer.moved_ns + gap_ns, now_ns);
  });
}

uint32_t Leader::tend(uint64_t now_ns) {
  uint32_t work = 0;
  if (!(followers_ - in_sync_).empty()) [[unlikely]] {
    allow_catch_up(now_ns);
    for_each(followers_ - in_sync_, [&](ReplicaId id) {
      Peer& peer = peers_[id.value];
      if (peer.phase == Phase::attached) work += catch_up(id, peer, now_ns);
    });
  }
  if (now_ns - tend_ns_ < kTendEvery_ns) return work;
  if (tend_ns_ != 0) excuse(now_ns - tend_ns_, now_ns);
  tended_ns_ = tend_ns_;
  tend_ns_ = now_ns;
  ReplicaSet alive = just(c_.options.self);
  for_each(followers_, [&](ReplicaId id) {
    Peer& peer = peers_[id.value];
    work += tend(id, peer, now_ns);
    if (peer.phase == Phase::attached && !peer.starved && !c_.detector.suspected(id)) alive.add(id);
  });
  if (c_.membership().commits(alive)) alive_ns_ = now_ns;
  release_departed(now_ns);
  return work;
}

bool Leader::quorum_lost(uint64_t now_ns) const {
  return active_ && now_ns - alive_ns_ > c_.options.quorum_patience_ns;
}

bool Leader::calm() const {
  const bool busy = !serving() || queue_.waiting() != 0 || queue_.undecided() || claim_open_ ||
                    unsettled_ || rotten_ || successor_.value != 0 || trim_wish_.value != 0;
  const Position committed = committed_cursor_.position;
  if (busy || committed != c_.state.tail().position || committed != told_committed_ ||
      trim_to_ != told_trim_) {
    return false;
  }
  bool in_step = true;
  for_each(followers_, [&](ReplicaId id) {
    const Peer& peer = peers_[id.value];
    const bool done = attached(id) && peer.validated_end == handed_end_;
    if (!done && !c_.detector.suspected(id)) in_step = false;
  });
  return in_step;
}

}  // namespace caisson::replication
