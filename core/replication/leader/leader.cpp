// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader/leader.hpp"

#include <algorithm>

#include "base/invariant.hpp"
#include "core/replication/proof.hpp"

namespace caisson::replication {

Leader::Leader(Context& context, Follower& own, Mender& mender, LeaderMemory& memory, Term term,
               uint64_t nonce, uint64_t now_ns)
    : c_(context),
      term_(term),
      own_(own),
      queue_(memory.queue),
      alive_ns_(now_ns),
      followers_(c_, term, memory.milestones, now_ns),
      counter_(c_, term, followers_, memory.batches.all()),
      standbys_(c_, term, followers_, memory.milestones, now_ns),
      room_(c_, followers_, standbys_),
      writer_(c_, term, followers_, counter_, room_, queue_, memory.claims),
      trimmer_(c_, term, own, followers_, room_, writer_, memory.checkpoint),
      teller_(c_, term, followers_, counter_, writer_, trimmer_, now_ns),
      hand_over_(c_, term, followers_, writer_),
      marker_(c_, room_, writer_, hand_over_, now_ns),
      history_(c_, term, own, followers_, trimmer_, marker_),
      appends_(c_, term, queue_, counter_, standbys_, room_, writer_, trimmer_, hand_over_),
      names_(c_, term, queue_, room_, writer_, appends_, hand_over_),
      views_(c_, own, followers_, counter_, standbys_, room_, writer_),
      copier_(c_, followers_, counter_, room_, writer_, mender, now_ns),
      attacher_(c_, term, nonce, followers_, counter_, writer_, copier_),
      pace_(c_, followers_, room_, writer_, trimmer_, views_, copier_),
      absences_(c_, followers_, counter_, room_, trimmer_, views_, now_ns),
      stalls_(c_, followers_, counter_, hand_over_, now_ns),
      level_raiser_(c_, own, followers_, hand_over_, views_) {
  CAISSON_INVARIANT(owner(term) == c_.options.self && c_.durable.superblock().promised == term,
                    "a replica leads only a term of its own that it has promised (P3)");
  CAISSON_INVARIANT(!own.granted(), "no other replica has a grant for a leader's ring (P1)");
  CAISSON_INVARIANT(c_.state.tail() == c_.state.batch_tail(),
                    "an adopted log ends with a whole batch (P10)");
  CAISSON_INVARIANT(c_.state.tail().term <= term,
                    "an adopted log has no entry of a later term (P3)");
  CAISSON_INVARIANT(queue_.waiting() == 0,
                    "no append of an earlier term waits for the marks of this one");
  own_.set_leading(true);
}

Code Leader::start() {
  CAISSON_INVARIANT(!started_, "a term has one term-start entry");
  started_ = true;
  const log::TermStartPayload payload{c_.random.next(), c_.state.tail().position.value,
                                      c_.state.tail().term.value,
                                      static_cast<uint32_t>(c_.membership().view.value), 0};
  // A follower that has missed a trim may have been filled to the brim. It learns of the trim only
  // if this term goes on, and then gets the entry by catching up.
  const Offset end = c_.state.tail().end + log::entry_bytes(sizeof payload);
  if (!room_.fits(end, 0)) {
    for_each(followers_.in_step(), [&](ReplicaId id) {
      if (followers_.room_of(id) < end) copier_.take_out_of_step(id);
    });
  }
  return writer_.write_own(log::Kind::term_start, std::as_bytes(std::span(&payload, 1)));
}

void Leader::step_down() {
  followers_.detach_all();
  writer_.withdraw_claim();
  writer_.fan_staging();
  c_.endpoint.complete_through({}, true, writer_.fanned_end());
  own_.set_leading(false);
  queue_.step_down(term_, counter_.marks());
  if (!copier_.own_log_corrupt()) return;
  // Only this leader could have committed the entries after its commit mark, once its term-start
  // entry lies before them. So its log may end before a corrupt one, and it keeps its vote (P16).
  const bool uncommitted = serving() && copier_.corrupt_position() > c_.state.committed();
  (void)(uncommitted ? own_.seal_ring(Follower::Extent::whole) : own_.mark_damaged());
}

uint32_t Leader::poll(uint64_t now_ns) {
  if (c_.outbox.on_disk() && marker_.enabled() && serving() &&
      c_.state.tail().end != counter_.handed_end())
    marker_.ride(now_ns);
  writer_.flush();
  const Position before = c_.state.committed();
  uint32_t work = counter_.take_completions(now_ns);
  if (c_.state.committed() != before) {
    ++work;
    alive_ns_ = now_ns;
  }
  if (!standbys_.standbys().empty() && standbys_.watch(now_ns)) room_.forget();
  work += teller_.poll(now_ns);
  if (writer_.expire_claim(now_ns)) ++work;
  if (views_.unsettled()) work += settle_view(now_ns);
  if (trimmer_.waits()) work += trimmer_.poll();
  if (hand_over_.under_way()) work += hand_over_.poll(now_ns);
  if (marker_.enabled() && serving()) {
    work += marker_.poll(now_ns);
    if (marker_.archived()) work += history_.poll(now_ns);
  }
  if (names_.waits() && serving()) work += names_.poll(now_ns);
  work += copier_.poll(now_ns);
  return work + look_at_followers(now_ns);
}

uint32_t Leader::settle_view(uint64_t now_ns) {
  const uint32_t work = views_.poll();
  // The view that removes this replica is committed, so another replica has to lead.
  const bool removed = views_.may_change() && !c_.membership().electors().has(c_.options.self);
  if (!removed || hand_over_.under_way()) return work;
  hand_over_.retire(now_ns);
  return work + 1;
}

Taken Leader::submit_named(const Submission& s) {
  const Code code = serving() ? names_.submit(SingleAppend::of(s, 0), s.name) : Code::not_leader;
  return {code == Code::ok ? 1U : 0U, code};
}

Code Leader::open_stream(const StreamOpening& opening, uint64_t tag) {
  const Code code = appends_.open_stream(opening, tag);
  if (code == Code::ok) views_.note_stream(opening.client);
  if (code == Code::ok && !hand_over_.under_way()) (void)views_.record_owner();
  return code;
}

ReadPoint Leader::prove(uint64_t round) const {
  // Before its term-start entry is committed, a leader does not know what its predecessors have
  // acknowledged (P19).
  if (!serving()) return {0, Code::not_leader, {}};
  const Proof proof = prove_leading(c_, term_, round);
  return {0, proof.code, proof.position};
}

Code Leader::append_noop() {
  if (!serving()) return Code::not_leader;
  // The entry for a read gets no more room than an append. The headroom is kept for checkpoints and
  // later leaders.
  const Offset end = c_.state.tail().end + log::entry_bytes(0);
  if (hand_over_.under_way() || !room_.fits(end, room_.headroom_bytes())) return Code::again;
  return writer_.write_own(log::Kind::noop, Payload{});
}

// A replica that has missed its removal takes itself for a follower, and has to be asked for its
// `Hello`. The question names no term, which a voter that was given up must not learn (R65).
Code Leader::change_members(const MemberChange& change) {
  const Code code = views_.change(change);
  if (code != Code::not_found) return code;
  const ReplicaSet strangers = c_.options.peers - followers_.all() - just(c_.options.self);
  for_each((change.add | change.learn) & strangers,
           [&](ReplicaId id) { c_.outbox.send(id, control::Fenced{}); });
  return code;
}

// ---- Followers ----

void Leader::on_hello(ReplicaId from, const control::Hello& hello, uint64_t now_ns) {
  if (views_.note_region(from, hello.birth)) return attacher_.on_hello(from, hello, now_ns);
  // The region that this leader wrote to is gone for good.
  followers_[from].contradiction = {};
  if (followers_.attached(from) && !followers_.departed().has(from))
    followers_.unseal(from, now_ns);
  if (standbys_.standbys().has(from)) {
    followers_[from].held = {};
    room_.forget();
  }
}

void Leader::on_holds(ReplicaId from, const control::Holds& holds, uint64_t now_ns) {
  const uint64_t until_ns = now_ns + c_.options.absent_after_ns;
  if (holds.stalled) followers_[from].stalled_until_ns = until_ns;
  if (holds.lacking) followers_[from].lacking_until_ns = until_ns;
  history_.on_answer(from, holds);
}

uint32_t Leader::look_at_followers(uint64_t now_ns) {
  constexpr uint64_t kEveryNs = 20'000;
  const uint64_t before_ns = followers_.looked_ns();
  if (now_ns - before_ns < kEveryNs) return 0;
  if (before_ns != 0) discount_pause(now_ns - before_ns, now_ns);
  followers_.note_look(now_ns);
  uint32_t work = 0;
  ReplicaSet alive = just(c_.options.self);
  for_each(followers_.all(), [&](ReplicaId id) {
    work += followers_.attached(id) ? look_at_attached(id, before_ns, now_ns)
                                    : attacher_.repeat_request(id, now_ns);
    const bool takes_entries = followers_.attached(id) && !followers_[id].needs_repair;
    if (takes_entries && !c_.detector.suspected(id)) alive.add(id);
    absences_.look_at(id, now_ns);
    work += views_.follow_admission(id);
  });
  stalls_.look(now_ns);
  standbys_.tell_voters(now_ns);
  if (c_.membership().commits(alive)) alive_ns_ = now_ns;
  followers_.release_departed(teller_.told_committed(), now_ns);
  if (level_raiser_.waits()) work += level_raiser_.look(now_ns);
  if (!hand_over_.under_way()) work += views_.record_owner();
  return work;
}

uint32_t Leader::look_at_attached(ReplicaId id, uint64_t before_ns, uint64_t now_ns) {
  FollowerState& peer = followers_[id];
  if (c_.detector.evidence(id) == control::Evidence::death_notice) {
    // The memory of this replica would go on taking writes, but no process validates them. The
    // replica counts again once it answers a seal (R20).
    followers_.unseal(id, now_ns + c_.retry_ns(id));
    return 1;
  }
  if (followers_.read_cell(id) > term_) {
    // The replica has promised a later term, so this leader seals it again. The refusal names that
    // term, and this leader steps down. It may learn of the term in no other way: the later leader
    // sends nothing to a replica that it has removed, and no write of an idle leader is rejected.
    followers_.unseal(id, now_ns);
    return 1;
  }
  // Remembers that the replica's copy counted for this committed position. If its region lacks the
  // entry later, it has no vote (P27).
  log::Remembered& known = c_.remembered[id.value];
  if (serving() && peer.counted(peer.persisted) >= counter_.committed().end &&
      known.region_id == peer.region_id) {
    known.committed = std::max(known.committed, counter_.committed().position);
  }
  const bool moved = peer.validated_end != peer.looked_end;
  peer.looked_end = peer.validated_end;
  if (moved || peer.counted(peer.validated_end) >= peer.persisted) peer.moved_ns = now_ns;
  const uint64_t patience_ns = c_.toward(just(id), c_.options.fault_after_ns);
  // A paused replica validates nothing either, and a patient detector does not suspect it yet.
  if (now_ns - peer.moved_ns > patience_ns && !c_.detector.suspected(id) &&
      c_.detector.silence_ns(id) <= patience_ns / 2) {
    // The entries that the replica persisted do not validate (P12). A new seal makes it scan its
    // ring, and the repair starts at its tail.
    followers_.unseal(id, now_ns);
    return 1;
  }
  pace_.look_at(id, before_ns, now_ns);
  return moved ? 1 : 0;
}

// After a pause of this process, or a jump of the clock, the silence of a replica proves nothing,
// because this leader did not listen for so long. So the gap does not count.
void Leader::discount_pause(uint64_t gap_ns, uint64_t now_ns) {
  if (gap_ns <= std::min(c_.options.fault_after_ns, c_.options.quorum_patience_ns) / 2) return;
  alive_ns_ = std::min(alive_ns_ + gap_ns, now_ns);
  absences_.discount(gap_ns, now_ns);
  stalls_.discount(gap_ns, now_ns);
  for_each(followers_.all(), [&](ReplicaId id) {
    followers_[id].moved_ns = std::min(followers_[id].moved_ns + gap_ns, now_ns);
  });
}

bool Leader::calm() const {
  const bool busy = !serving() || queue_.waiting() != 0 || queue_.undecided() ||
                    writer_.claim_open() || views_.unsettled() || copier_.own_log_corrupt() ||
                    hand_over_.under_way() || trimmer_.waits() || history_.waits();
  if (busy || counter_.committed().position != c_.state.tail().position || !teller_.up_to_date()) {
    return false;
  }
  bool in_step = true;
  for_each(followers_.all(), [&](ReplicaId id) {
    const bool done =
        followers_.attached(id) && followers_[id].validated_end == counter_.handed_end();
    if (!done && !c_.detector.suspected(id)) in_step = false;
  });
  return in_step;
}

// Followers in good order report by themselves.
uint64_t Leader::next_look_ns(uint64_t now_ns) const {
  if (followers_.looked_ns() != now_ns || !followers_.departed().empty() ||
      !standbys_.standbys().empty())
    return now_ns;
  bool sound = followers_.in_step() == followers_.all() && c_.membership().away.empty() &&
               counter_.own_persisted() >= counter_.committed().end && !level_raiser_.waits();
  for_each(followers_.all(), [&](ReplicaId id) {
    const FollowerState& peer = followers_[id];
    sound = sound && !c_.detector.suspected(id) && !peer.slow && peer.persisted >= peer.posted;
  });
  return sound && !c_.stalled && c_.past == Past::whole ? UINT64_MAX
                                                        : now_ns + 4 * c_.options.retry_ns;
}

std::array<uint64_t, 5> Leader::deadlines(uint64_t now_ns) const {
  return {next_look_ns(now_ns), copier_.due_ns(), marker_.enabled() ? marker_.due_ns() : UINT64_MAX,
          marker_.archived() ? history_.due_ns() : UINT64_MAX, names_.due_ns()};
}

size_t Leader::peers(std::span<PeerStatus> out) const {
  size_t count = 0;
  for_each(followers_.all() - followers_.departed(), [&](ReplicaId id) {
    if (count == out.size()) return;
    const FollowerState& peer = followers_[id];
    const bool standby = standbys_.standbys().has(id);
    out[count++] = {
        .id = id,
        .attached = followers_.attached(id),
        .in_sync = followers_.in_step().has(id),
        .suspected = c_.detector.suspected(id),
        .slow = peer.slow,
        .refused = peer.refused,
        .validated_end = peer.validated_end,
        .caught_from = peer.caught_from,
        .written_end = peer.posted,
        .standby = standby,
        .lag = standby ? standbys_.lag_of(id) : StandbyLag{},
        .contradiction = peer.contradiction,
        .persisted_end = peer.persisted,
        .new_region = !followers_.attached(id) && views_.has_new_region(id),
        .free_through = trimmer_.holder(Position{UINT64_MAX}, followers_.all() - just(id)).applied};
  });
  return count;
}

}  // namespace caisson::replication
