// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader/attacher.hpp"

#include "base/invariant.hpp"
#include "core/replication/history.hpp"

namespace caisson::replication {

Attacher::Attacher(Context& context, Term term, uint64_t nonce, Followers& followers,
                   CommitCounter& counter, const Writer& writer, Copier& copier)
    : c_(context),
      term_(term),
      nonce_(nonce),
      followers_(followers),
      counter_(counter),
      writer_(writer),
      copier_(copier) {}

void Attacher::ask_grant(ReplicaId id, uint64_t now_ns) {
  FollowerState& peer = followers_[id];
  CAISSON_INVARIANT(!followers_.attached(id),
                    "a leader gives up its grant before it asks for another one (P4)");
  CAISSON_INVARIANT(peer.answer != 0, "a grant request names a seal reply (P23)");
  peer.phase = FollowerPhase::granting;
  peer.retry_ns = now_ns + c_.retry_ns(id);
  c_.outbox.send(id, control::GrantRequest{term_, nonce_, peer.answer, peer.divergence});
}

void Attacher::on_seal_reply(ReplicaId from, const control::SealReply& reply, uint64_t now_ns) {
  if (reply.term != term_ || reply.nonce != nonce_ || !followers_.all().has(from)) return;
  if (reply.code != Code::ok && reply.code != Code::damaged) return;
  // The view names another region of this replica, so the one that answers was never admitted.
  const uint64_t named = c_.membership().births[from.value];
  if (!log::speaks_for(named, reply.birth, reply.region_id)) return;
  FollowerState& peer = followers_[from];
  // Each region numbers its answers. A late one describes a ring that has changed since.
  if (reply.answer <= peer.answer) return;
  CAISSON_INVARIANT(reply.formats.level == c_.saved_level(),
                    "a leader writes only to replicas that have saved its format level (P28)");
  peer.reads_level = reply.formats.reads;
  peer.birth = reply.birth;
  peer.region_id = reply.region_id;
  peer.answer = reply.answer;
  followers_.unseal(from, now_ns + c_.retry_ns(from));
  const History theirs{reply.trim, reply.tail, reply.epochs};
  if (!consistent(theirs)) return;
  if (reply.persistence == Persistence::none) {  // it cannot persist, so its copies must not count
    peer.phase = FollowerPhase::lost;
    peer.retry_ns = now_ns + 20 * c_.retry_ns(from);
    return;
  }
  const auto common = last_common(history_of(c_.state), theirs);
  peer.contradiction = {};
  if (!common.has_value() || *common < reply.committed) {
    // The replica holds committed entries that our log lacks, or one of the logs was trimmed beyond
    // their last common entry. This leader does not write there, so that no committed entry is
    // overwritten (P13).
    if (common.has_value()) peer.contradiction = {*common + 1, reply.committed};
    peer.phase = FollowerPhase::lost;
    peer.retry_ns = now_ns + 20 * c_.retry_ns(from);
    if (reply.committed < c_.state.trimmed()) rebase(from, now_ns);
    return;
  }
  auto divergence = c_.state.cursor_at(*common);
  // No replica can hold an entry that this leader has not sent yet, so such a copy must not count.
  if (!divergence.has_value() || divergence->end > writer_.fanned_end()) return;
  divergence->term = c_.state.term_at(*common);
  peer.divergence = *divergence;
  peer.incarnation = reply.incarnation;
  peer.head = reply.trim.end;
  if (reply.grant.has_value() && peer.divergence == reply.tail) {
    return open(from, *reply.grant, now_ns);
  }
  ask_grant(from, now_ns);
}

void Attacher::on_grant_reply(ReplicaId from, const control::GrantReply& reply, uint64_t now_ns) {
  if (reply.term != term_ || reply.nonce != nonce_ || !followers_.all().has(from)) return;
  FollowerState& peer = followers_[from];
  if (peer.phase != FollowerPhase::granting || reply.answer != peer.answer) return;
  // Two new regions may use the same answer number, so the region has to match, too. A new seal
  // shows which of them is there now.
  if (reply.birth != peer.birth) return followers_.unseal(from, now_ns + c_.retry_ns(from));
  // again: the replica's ring has changed since the answer that the request was computed from.
  // not_yet: its fabric does not know ours yet.
  if (reply.code == Code::again || reply.code == Code::not_yet) {
    followers_.unseal(from, reply.code == Code::again ? now_ns : now_ns + c_.retry_ns(from));
    return;
  }
  if (reply.code != Code::ok) return refused(from, now_ns);
  open(from, reply.grant, now_ns);
}

// Asks again only after a longer time, because the obstacle at the replica, such as a full salvage
// area or a damaged log, passes slowly, if at all.
void Attacher::refused(ReplicaId id, uint64_t now_ns) {
  followers_.unseal(id, now_ns + 10 * c_.retry_ns(id));
}

void Attacher::open(ReplicaId id, const transport::Grant& grant, uint64_t now_ns) {
  FollowerState& peer = followers_[id];
  peer.refused = c_.endpoint.attach(id, grant, peer.divergence.end);
  if (peer.refused != Code::ok) return refused(id, now_ns);
  opened(id, now_ns);
  counter_.count();
}

void Attacher::opened(ReplicaId id, uint64_t now_ns) {
  FollowerState& peer = followers_[id];
  CAISSON_INVARIANT(!followers_.attached(id), "each grant is attached once (P23)");
  CAISSON_INVARIANT(peer.divergence.end <= writer_.fanned_end(),
                    "a follower's copy counts only as far as this leader's own ring reaches");
  peer.phase = FollowerPhase::attached;
  peer.held = {peer.divergence.end, peer.divergence.position, 0};
  peer.posted = peer.placed = peer.persisted = peer.divergence.end;
  peer.validated_end = peer.looked_end = peer.divergence.end;
  peer.moved_ns = peer.pace_ns = now_ns;
  copier_.begin(id, now_ns);
}

void Attacher::take_over(ReplicaId from, const control::SealReply& reply, uint64_t now_ns) {
  FollowerState& peer = followers_[from];
  peer.divergence = reply.tail;
  peer.reads_level = reply.formats.reads;
  peer.birth = reply.birth;
  peer.region_id = reply.region_id;
  peer.answer = reply.answer;
  peer.incarnation = reply.incarnation;
  peer.head = reply.trim.end;
  opened(from, now_ns);
}

// Has a replica start over after our trim point. Only for one without a vote, because a voter may
// hold the last copy of an acknowledged entry.
void Attacher::rebase(ReplicaId id, uint64_t now_ns) {
  FollowerState& peer = followers_[id];
  if (c_.state.possible_voters().has(id)) return;
  // A base that is trimmed before the replica takes it has to be given anew, and under a steady
  // load this could go on for ever. So trims wait for the replica, but half of the time at most,
  // because it may never take the base.
  const uint64_t patience_ns = 20 * c_.retry_ns(id);
  if (now_ns >= peer.based_until_ns + patience_ns) peer.based_until_ns = now_ns + patience_ns;
  c_.outbox.send(id, control::Rebase{term_, nonce_, peer.answer, c_.state.trim_cursor(),
                                     c_.state.views().front(), c_.state.time_marks().trimmed()});
}

void Attacher::on_hello(ReplicaId from, const control::Hello& hello, uint64_t now_ns) {
  FollowerState& peer = followers_[from];
  if (peer.phase == FollowerPhase::attached && hello.promised < term_)
    return;  // this `Hello` was sent before our seal
  // A replica that sends `Hello` follows no leader, so it has ended our grant.
  if (peer.phase == FollowerPhase::attached ||
      (peer.phase != FollowerPhase::unsealed && peer.incarnation != hello.incarnation)) {
    followers_.unseal(from, now_ns);
  }
  // The application there may have installed the state that was missing.
  if (peer.phase == FollowerPhase::lost && !c_.state.possible_voters().has(from))
    followers_.unseal(from, now_ns);
  if (peer.phase == FollowerPhase::unsealed) repeat_request(from, now_ns);
}

// A replica grants together with its seal reply if its log ends in the term that this returns. 0:
// it has to wait for a grant request. That is so until our log ends in our own term, because the
// adopted log may be shorter than a replica's log that ends in the same term. And it is so for a
// replica without a vote, because that one may need a new base first.
Term Attacher::grant_along(ReplicaId id) const {
  const bool fits = c_.state.batch_tail().term == term_ && c_.membership().electors().has(id);
  return fits ? term_ : Term{0};
}

uint32_t Attacher::repeat_request(ReplicaId id, uint64_t now_ns) {
  FollowerState& peer = followers_[id];
  const bool due = now_ns >= peer.retry_ns;
  switch (peer.phase) {
    case FollowerPhase::unsealed:
      if (!due) return 0;
      peer.retry_ns = now_ns + c_.retry_ns(id);
      c_.outbox.send(id, control::Seal{term_, nonce_, c_.membership().view, grant_along(id),
                                       c_.remembered[id.value], peer.contradiction, c_.formats()});
      return 1;
    case FollowerPhase::granting:
      if (!due) return 0;
      ask_grant(id, now_ns);
      return 1;
    case FollowerPhase::lost:
      // Try again, because the replica's log may be longer by now: writes of an earlier leader were
      // under way.
      if (due) followers_.unseal(id, now_ns + c_.retry_ns(id));
      return 0;
    case FollowerPhase::attached: break;
  }
  return 0;
}

}  // namespace caisson::replication
