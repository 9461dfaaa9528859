// SPDX-License-Identifier: BSD-3-Clause
// The turns of one replica, and its answers to messages.
#include <algorithm>

#include "base/invariant.hpp"
#include "core/replication/history.hpp"
#include "core/replication/hole_filler.hpp"
#include "core/replication/peer_memory.hpp"
#include "core/replication/replica_impl.hpp"

namespace caisson::replication {

Code ReplicaImpl::recover(uint64_t now_ns) {
  now_ns = steady(now_ns);
  const uint64_t region_id = SplitMix(~c_.options.seed).next() | 1;
  if (const Code code = c_.durable.begin_incarnation(region_id); code != Code::ok) return code;
  c_.state.raise_format_level(c_.saved_level());
  c_.announce();
  if (const Code code = follower_.seal_ring(Follower::Extent::whole); code != Code::ok) return code;
  if (c_.options.own_archive) follower_.mend_from({&c_.options.own_archive, 1});
  mend_ns_ = now_ns + c_.options.quorum_patience_ns;
  c_.applied = c_.durable.superblock().applied;
  c_.region.write_behind(true);
  settle(now_ns, c_.options.leaderless_patience_ns);
  return Code::ok;
}

// Starts no candidacy for a while, because another replica may be about to lead.
void ReplicaImpl::settle(uint64_t now_ns, uint64_t wait_ns) {
  suspicion_ = leader_resigned_ = false;
  quiet_until_ns_ =
      now_ns + c_.in_election(wait_ns + c_.random.below(c_.options.election_jitter_ns + 1));
  hello_ns_ = now_ns;
}

uint64_t ReplicaImpl::rank_after(ReplicaId leader) const {
  // Voters stand in turn, in the order of ids after the leader's, so that they do not collide.
  uint64_t rank = 0;
  for_each(c_.membership().electors(), [&](ReplicaId id) {
    const bool before = leader < c_.options.self ? (leader < id && id < c_.options.self)
                                                 : (leader < id || id < c_.options.self);
    if (before && id != leader && !c_.detector.suspected(id)) ++rank;
  });
  return rank;
}

// ---- Turns ----

uint32_t ReplicaImpl::poll(uint64_t now_ns) {
  if (closed_) return 0;
  polled_ns_ = now_ns = steady(now_ns);
  uint32_t work = 0;
  if (poisoned()) [[unlikely]] {
    if (!withdrawn_) withdraw(now_ns);
    (void)c_.region.superblock_state();  // the damage mark takes two flushes
    say_hello(now_ns);
    return reads_.poll(now_ns);
  }
  if (c_.outbox.on_disk() && waits_for_disk(now_ns)) return reads_.poll(now_ns);
  work += c_.endpoint.attend();
  const Position before = c_.state.committed();
  if (leader_) {
    CAISSON_INVARIANT(leader_->term() == promised(),
                      "a leader steps down before it promises another term (P1)");
    work += leader_->poll(now_ns);
    work += follower_.note_progress(now_ns);
    const bool starts = !leader_->started() && may_start(*leader_);
    if (starts) ++work;
    if (serving()) failures_ = c_.lost_terms = 0;
    const bool stalled = leader_->stalled();
    if (stalled) [[unlikely]] {
      // Its log is the longest, so a candidate that heard of it would have to fetch from it.
      abstains_until_ns_ = now_ns + c_.options.stall_patience_ns;
      ++stalls_;
    }
    if (stalled || (starts && leader_->start() != Code::ok) || leader_->quorum_lost(now_ns))
      step_down(now_ns);
  } else {
    const Offset tail = c_.state.tail().end;
    work += follower_.poll(now_ns);
    // While entries arrive, wait longer before an election, because catching up may take long.
    if (follower_.unsure() && c_.state.tail().end > tail) {
      quiet_until_ns_ =
          std::max(quiet_until_ns_, now_ns + c_.among_voters(c_.options.leaderless_patience_ns));
    }
    c_.state.streams().keep_spare();
    if (follower_.damaged()) [[unlikely]]
      mend_without_leader(now_ns);
    election_.poll(now_ns);
    watch(now_ns);
    if (election_.stage() == Election::Stage::won) lead(now_ns);
  }
  if (c_.state.committed() != before && memory_.queue.undecided()) {
    memory_.queue.decide(c_.state);
  }
  work += reads_.poll(now_ns);
  // Trims last, because a trim forgets which term wrote an entry, and the steps above ask for it.
  if (c_.waits_for_disk()) return work + 1;
  if (!leader_) work += follower_.follow_trim();
  scrubber_.poll(now_ns, work == 0);
  disk_scrubber_.poll(now_ns);
  archive_watch_.poll(follower_.leader(), now_ns);
  if (work != 0) worked_ns_ = now_ns;
  return work;
}

// A leader repairs more, so it gets the first chance.
void ReplicaImpl::mend_without_leader(uint64_t now_ns) {
  if (follower_.granted() || !c_.elector() || abstains(now_ns) || now_ns < mend_ns_) return;
  mend_ns_ = now_ns + c_.options.quorum_patience_ns * std::min<uint64_t>(++mends_, 5);
  follower_.mend_from(rings_of_peers(c_, mends_));
}

bool ReplicaImpl::calm() const {
  const bool follows = election_.stage() == Election::Stage::idle && follower_.calm() &&
                       !leader_resigned_ && !c_.detector.suspected(follower_.leader()) &&
                       !leader_unreachable();
  const bool in_step = leader_ ? leader_->calm() : follows;
  return closed_ || (in_step && !poisoned() && reads_.idle() && !c_.waits_for_disk());
}

// The lost page may have held acknowledged entries. The damage mark stays for good, because a later
// process may find zeros there, and take them for the end of the log.
void ReplicaImpl::withdraw(uint64_t now_ns) {
  withdrawn_ = true;
  step_down(now_ns);
  // If the page belongs to the superblock, its other slot has the mark, or neither slot is valid.
  (void)c_.durable.save_damage(forgot_ ? log::kForgotten : log::kDamagedForGood);
  (void)c_.endpoint.revoke_all();  // even if this fails, it has closed the grant
  follower_.stop();
}

// A candidate sends no Hello, not even in the turn in which it has won, because it may lead the
// term that it has promised; see handle(Hello).
bool ReplicaImpl::is_candidate() const {
  return election_.stage() != Election::Stage::idle && election_.stage() != Election::Stage::asking;
}

control::Hello ReplicaImpl::own_hello() const {
  const log::Superblock& saved = c_.durable.saved();
  return {saved.promised,
          saved.incarnation,
          c_.birth(),
          saved.region_id,
          {.level = saved.level},
          !c_.options.archives,
          !c_.options.has_application,
          c_.membership().standbys.has(c_.options.self) ? c_.membership().view : View{}};
}

void ReplicaImpl::say_hello(uint64_t now_ns) {
  const control::Hello hello = own_hello();
  const bool attached = follower_.granted() && !leader_resigned_ &&
                        member(c_.options.self, hello) && !c_.region.behind();
  if (attached || is_candidate()) return;
  const uint64_t pause_ns =
      follower_.granted() ? c_.retry_ns(follower_.leader()) : c_.options.retry_ns;
  if (now_ns < hello_ns_ + pause_ns) return;
  hello_ns_ = now_ns;
  // While entries arrive, a Hello would make the leader take this replica for lost.
  const bool arrives =
      follower_.granted() && !leader_resigned_ && c_.state.tail().end != hello_end_;
  hello_end_ = c_.state.tail().end;
  if (arrives) return;
  for_each((c_.membership().members() | c_.options.peers) - just(c_.options.self),
           [&](ReplicaId id) { c_.outbox.send_past(id, hello); });
}

// The leader takes no control messages, while enough other voters do (R63). If control links fail
// everywhere, the leader stays (R28).
bool ReplicaImpl::leader_unreachable() const {
  const ReplicaSet unreachable = c_.detector.unreachable();
  return unreachable.has(follower_.leader()) &&
         c_.membership().suffices(c_.membership().electors() - unreachable);
}

void ReplicaImpl::watch(uint64_t now_ns) {
  if (election_.stage() != Election::Stage::idle || follower_.damaged() || !c_.elector() ||
      abstains(now_ns)) {
    return say_hello(now_ns);
  }
  const ReplicaId expected = follower_.granted() ? follower_.leader() : owner(promised());
  const bool silent = expected != ReplicaId{} && expected != c_.options.self &&
                      (leader_resigned_ || c_.detector.suspected(expected) || leader_unreachable());
  if (led(now_ns) && !silent) {
    suspicion_ = false;
    if (!follower_.unsure()) c_.lost_terms = 0;
    failures_ = 0;
    return;
  }
  if (silent && !suspicion_) {
    suspicion_ = true;
    evidence_ = c_.detector.evidence(expected);
    const uint64_t turn_ns = now_ns + rank_after(expected) * c_.among_voters(c_.options.stagger_ns);
    // The first suspicion may shorten the wait. After a failed candidacy the back-off stays.
    if (failures_ == 0) quiet_until_ns_ = turn_ns;
  }
  say_hello(now_ns);
  if (now_ns < quiet_until_ns_) return;
  // Each further attempt waits longer, until this replica leads or follows a live leader.
  ++failures_;
  const uint64_t spread = c_.options.election_jitter_ns << std::min<uint64_t>(failures_, 4);
  quiet_until_ns_ =
      now_ns + c_.among_voters(c_.options.leaderless_patience_ns + c_.random.below(spread + 1));
  if (silent && owner(promised()) == expected &&
      c_.detector.evidence(expected) == control::Evidence::death_notice) {
    election_.succeed(expected, promised(), now_ns);
  } else {
    election_.ask(promised(), now_ns);
  }
}

// The first term of a log starts once every founder holds the view with the region ids. No founder
// can then take a recreated region for the first one (P17).
bool ReplicaImpl::may_start(const Leader& leader) const {
  const log::Membership& view = c_.membership();
  if (!view.commits(leader.followers().attached())) return false;
  if (!founding_) return true;
  ReplicaSet named;
  for_each(view.electors(), [&](ReplicaId id) {
    if (view.births[id.value] != 0) named.add(id);
  });
  return leader.followers().hold(named, c_.state.tail().end);
}

void ReplicaImpl::lead(uint64_t now_ns) {
  CAISSON_INVARIANT(election_.stage() == Election::Stage::won && !leader_,
                    "a replica leads only after it has won an election (P18)");
  CAISSON_INVARIANT(!follower_.damaged(), "a damaged replica does not lead (P16)");
  if (c_.waits_for_disk()) return;
  const ReplicaId holder = election_.holder();
  const auto founders = election_.founders();
  founding_ = founders.has_value();
  if (founding_ && *founders != c_.membership() &&
      follower_.name_founders(*founders, election_.term()) != Code::ok) {
    if (holder != ReplicaId{}) c_.endpoint.detach(holder);
    return step_down(now_ns);
  }
  if (c_.waits_for_disk()) return;
  ++elections_;
  Attacher& attacher =
      leader_.emplace(c_, follower_, mender_, memory_, election_.term(), election_.nonce(), now_ns)
          .attacher();
  for_each(c_.membership().members() - just(c_.options.self), [&](ReplicaId id) {
    const auto& reply = election_.reply(id);
    if (!reply.has_value()) return;
    if (id == holder) {
      attacher.take_over(id, *reply, now_ns);
    } else {
      attacher.on_seal_reply(id, *reply, now_ns);
    }
  });
  election_.give_up();
}

void ReplicaImpl::step_down(uint64_t now_ns) {
  if (leader_) leader_->step_down();
  leader_.reset();
  if (election_.stage() == Election::Stage::fetching) c_.endpoint.detach(election_.holder());
  election_.give_up();
  settle(now_ns, c_.options.leaderless_patience_ns);
}

// Another replica has promised a higher term, so this one is over. A leader that still had its
// quorum asks for a term above that promise, so that it can lead every replica again (P21).
void ReplicaImpl::met_higher(Term higher, uint64_t now_ns) {
  const bool strong = serving() && c_.membership().commits(leader_->followers().attached());
  step_down(now_ns);
  election_.met(higher);
  if (strong && c_.elector()) election_.ask(higher, now_ns);
}

// ---- Messages ----

void ReplicaImpl::on_message(ReplicaId from, const control::Message& message, uint64_t now_ns) {
  const bool somebody = from != ReplicaId{} && from.value <= kReplicaIdMax;
  if (closed_ || poisoned() || !somebody || from == c_.options.self) return;
  now_ns = steady(now_ns);
  if (c_.waits_for_disk()) {
    // A repetition would revoke the grant in the reply that is about to leave.
    const auto* const seal = std::get_if<control::Seal>(&message);
    if (seal == nullptr || !promised_to(from, *seal)) c_.outbox.keep_arrived(from, message);
    return;
  }
  learn(c_.remembered[from.value], message);
  if (!passes_level(from, message) || turns_away(from, message)) return;
  std::visit([&](const auto& m) { handle(from, m, now_ns); }, message);
  // Lead at once, because the next message may be a reply that only a leader can handle.
  if (election_.stage() == Election::Stage::won) lead(now_ns);
}

// Notes the formats of the sender. False: the message is ignored (P28).
bool ReplicaImpl::passes_level(ReplicaId from, const control::Message& message) {
  const log::Formats* const told = std::visit(
      []<class M>(const M& said) -> const log::Formats* {
        if constexpr (control::TellsFormats<M>) return &said.formats;
        return nullptr;
      },
      message);
  if (told == nullptr) return true;
  c_.peer_levels.note(from, *told);
  // A peer that cannot read this log, or whose log this release cannot read, takes no part.
  if (!told->fits({.level = c_.known_level()})) return false;
  // Entries move only between replicas at one level. The next seal brings both to the higher one.
  const auto* const reply = std::get_if<control::SealReply>(&message);
  return reply == nullptr || reply->code == Code::fenced || told->level == c_.saved_level();
}

// After a takeover or a recovery, the old voters may still be a quorum of their own view. They must
// not depose this replica, and they learn from it that they were given up.
bool ReplicaImpl::turns_away(ReplicaId from, const control::Message& message) {
  const View since = c_.durable.superblock().recovered.view;
  if (since == View{}) return false;
  const auto* const hello = std::get_if<control::Hello>(&message);
  const auto* const seal = std::get_if<control::Seal>(&message);
  const auto* const pre_seal = std::get_if<control::PreSeal>(&message);
  const bool outdated =
      (seal != nullptr && seal->view < since) || (pre_seal != nullptr && pre_seal->view < since);
  if (outdated || (hello != nullptr && !member(from, *hello)))
    c_.outbox.send(from, control::Fenced{promised(), 0, since});
  return outdated;
}

void ReplicaImpl::handle(ReplicaId from, const control::PreSeal& m, uint64_t now_ns) {
  const bool leads = leader_ || is_candidate();
  const bool follows = follows_live_leader(now_ns) && follower_.leader() != from;
  // A later view than the sender's has removed the sender, so it can never lead.
  const bool dismissed = !c_.membership().electors().has(from) && c_.membership().view > m.view;
  c_.outbox.send(
      from, control::PreSealReply{m.nonce, !leads && !follows && !dismissed && !abstains(now_ns),
                                  promised(), is_founding(c_.state), c_.formats()});
}

void ReplicaImpl::handle(ReplicaId from, const control::PreSealReply& m, uint64_t now_ns) {
  // This replica has heard its leader since it asked. A late agreement must not depose that one.
  if (m.stale && election_.stage() == Election::Stage::asking && !follower_.unsure() &&
      follows_live_leader(now_ns)) {
    return election_.give_up();
  }
  election_.on_preseal_reply(from, m, now_ns);
}

void ReplicaImpl::handle(ReplicaId from, const control::Seal& m, uint64_t now_ns) {
  if (owner(m.term) != from || m.nonce == 0) return;
  const bool retry = m.term == promised() && m.nonce == c_.durable.superblock().promise_nonce;
  if (m.term < promised() || (m.term == promised() && !retry)) {  // one promise a term (P3)
    c_.outbox.send(from, follower_.seal_reply(m.term, m.nonce, Code::fenced));
    return;
  }
  // Checked first, because the new promise would hide that an earlier one is missing (P27).
  if (forgot(m.remembered)) return forget(now_ns);
  // First the own leader role ends: it stops counting, and withdraws claims (P1).
  step_down(now_ns);
  if (abstains(now_ns)) return;
  if (!retry) ++c_.lost_terms;
  // Order: promise, publish, revoke, flush, scan, reply (P2). Without the promise, no reply.
  // A repeated seal may bring a higher format level, which is saved before the reply, too (P28).
  const bool saves = !retry || c_.known_level() > c_.saved_level();
  if (saves && c_.durable.promise(m.term, m.nonce, c_.known_level()) != Code::ok) return;
  c_.announce();
  if (follower_.seal_ring(Follower::Extent::tail) != Code::ok || poisoned()) return;
  if (follower_.expect_held(m.remembered) != Code::ok) return;
  if (!c_.waits_for_disk()) return answer_seal(from, m, now_ns);
  unanswered_ = {from, m};
}

void ReplicaImpl::answer_seal(ReplicaId from, const control::Seal& m, uint64_t now_ns) {
  CAISSON_INVARIANT(c_.durable.saved().promised == m.term,
                    "a promise is on the media before its seal is answered (P2)");
  CAISSON_INVARIANT(!follower_.stuck(),
                    "a seal is answered only after a revocation has succeeded (P2)");
  c_.state.raise_format_level(c_.saved_level());
  // A leader says here which committed entries of this region its log lacks. A candidate cannot say
  // so yet, so the report of the previous leader stays until this replica gives a grant.
  const bool ours = m.remembered.region_id == c_.durable.superblock().region_id;
  if (ours && m.contradiction.through.value != 0) contradiction_ = m.contradiction;
  const Code code = follower_.damaged() ? Code::damaged : Code::ok;
  control::SealReply reply = follower_.seal_reply(m.term, m.nonce, code);
  reply.remembered = c_.remembered[from.value];
  if (code == Code::ok && m.last.value != 0 && m.last == reply.tail.term) {
    counting_repairs([&] { follower_.grant_along(from, reply); });
  }
  if (reply.grant.has_value()) let_in(now_ns);
  if (poisoned()) return;  // lost a page during the scan
  c_.outbox.send(from, reply);
}

void ReplicaImpl::handle(ReplicaId from, const control::SealReply& m, uint64_t now_ns) {
  if (forgot(m.remembered)) return forget(now_ns);
  // The sender was created with another quorum system, so it is no replica of this log.
  if (!m.view.membership.alike(c_.membership())) return election_.on_stranger(from, m, now_ns);
  // The peer promised our term to another nonce: this replica had that term, and forgot it (P27).
  const bool had_before =
      m.promised == promised() && m.nonce == c_.durable.superblock().promise_nonce;
  if (m.code == Code::fenced && (m.promised > promised() || had_before) &&
      (leader_ || election_.stage() == Election::Stage::idle)) {
    if (leader_ && m.term == leader_->term()) met_higher(m.promised, now_ns);
    return;
  }
  retentions_[from.value] = m.retention;
  c_.archives = m.archives ? c_.archives | just(from) : c_.archives - just(from);
  c_.note_lacks(from, !m.archives, m.without_application);
  if (leader_) {
    leader_->attacher().on_seal_reply(from, m, now_ns);
  } else {
    election_.on_seal_reply(from, m, now_ns);
  }
}

void ReplicaImpl::handle(ReplicaId from, const control::GrantRequest& m, uint64_t now_ns) {
  if (!promised_to(from, m)) {
    if (m.term < promised()) c_.outbox.send(from, control::Fenced{promised()});
    return;
  }
  control::GrantReply reply;
  counting_repairs([&] { reply = follower_.answer_grant(from, m); });
  if (poisoned()) return;
  if (reply.code == Code::ok) let_in(now_ns);
  c_.outbox.send(from, reply);
}

void ReplicaImpl::handle(ReplicaId from, const control::GrantReply& m, uint64_t now_ns) {
  if (leader_) {
    leader_->attacher().on_grant_reply(from, m, now_ns);
  } else {
    election_.on_grant_reply(from, m);
  }
}

void ReplicaImpl::handle(ReplicaId from, const control::Hello& said, uint64_t now_ns) {
  c_.note_lacks(from, said.without_archive, said.without_application);
  // A standby that was removed while it was down takes its lag for bounded, until it is told.
  if (const log::Membership& agreed = c_.state.view_at(c_.state.committed()).membership;
      said.standby_in != View{} && agreed.view > said.standby_in && !agreed.standbys.has(from))
    c_.outbox.send(from, control::Fenced{.promised = {}, .removed_in = agreed.view});
  control::Hello m = said;
  const uint64_t holder = c_.membership().births[from.value];
  if (has_place(from, m)) m.birth = holder;
  // Tells a recreated region that its place belongs to another one, once that is committed.
  const bool anew = m.birth == 0 && holder != 0;
  if (anew && c_.state.view_position() <= c_.state.committed()) {
    c_.outbox.send(from, control::Fenced{promised(), holder});
  }
  if (!leader_) {
    // A leader never sends Hello. The sender has lost its term or its region.
    const bool over = m.promised >= promised() || !has_place(from, m);
    if (follower_.leader() == from && over) leader_resigned_ = true;
    return;
  }
  // Only promises of members count.
  if (m.promised > leader_->term() && member(from, m)) {
    met_higher(m.promised, now_ns);
    return;
  }
  // A founder's region was recreated before the first append. The next leader names the new one.
  const bool founder = c_.membership().electors().has(from);
  if (founding_ && !leader_->started() && founder && !has_place(from, m)) return step_down(now_ns);
  leader_->on_hello(from, m, now_ns);
}

void ReplicaImpl::handle(ReplicaId from, const control::Fenced& m, uint64_t now_ns) {
  if (m.removed_in != View{}) {
    const bool news = m.removed_in > c_.membership().view &&
                      c_.durable.superblock().removed_in <= c_.membership().view;
    if (news) (void)c_.durable.save_removal(m.removed_in);  // the next Hello is answered again
    return;
  }
  if (m.promised == Term{} && m.holder == 0 && m.went_on_in == View{}) {
    if (!leader_ && !is_candidate() && c_.options.peers.has(from))
      c_.outbox.send(from, own_hello());
    return;
  }
  if (m.went_on_in > c_.membership().view && c_.elector() && !std::exchange(given_up_, true)) {
    step_down(now_ns);
    (void)follower_.seal_ring(Follower::Extent::tail);  // even if this fails, it follows no more
  }
  if (m.holder != 0) replaced_ = m.holder != c_.durable.superblock().region_id;
  if (leader_ && m.promised > leader_->term() && c_.membership().members().has(from)) {
    met_higher(m.promised, now_ns);
  }
}

void ReplicaImpl::handle(ReplicaId from, const control::Rebase& m, uint64_t now_ns) {
  if (!promised_to(from, m) || leader_ || follower_.granted()) return;
  const Code code = follower_.rebase(m);
  base_wanted_ = code == Code::not_yet ? follower_.state_needed_for(m) : Position{0};
  if (code != Code::ok) return;
  settle(now_ns, c_.options.leaderless_patience_ns);
  c_.outbox.send(from, follower_.seal_reply(m.term, m.nonce, Code::ok));
}

// The leader itself hands over, so no pre-seal is needed (P21).
void ReplicaImpl::handle(ReplicaId from, const control::Succeed& m, uint64_t now_ns) {
  if (m.term < promised()) return c_.outbox.send(from, control::Fenced{promised()});
  if (leader_ || !c_.elector() || follower_.damaged() || abstains(now_ns) ||
      owner(m.term) != from || m.term != promised() || election_.stage() != Election::Stage::idle) {
    return;
  }
  settle(now_ns, c_.options.leaderless_patience_ns);
  if (election_.seal(m.term, now_ns) != Code::ok) election_.give_up();
}

// No trim passes a voter that has not answered a seal, so none is left out.
log::RetentionLimits ReplicaImpl::retention() const {
  log::RetentionLimits limits = c_.options.retention;
  for_each(c_.state.possible_voters() | c_.membership().away, [&](ReplicaId id) {
    limits = more_generous(limits, retentions_[id.value].value_or(limits));
  });
  return limits;
}

void ReplicaImpl::set_retention(const ReplicaOptions& now) {
  c_.options.retention = now.retention;
  c_.options.marks_time = now.marks_time;
  c_.options.mark_after_bytes = now.mark_after_bytes;
  c_.options.idle_mark_after_ns = now.idle_mark_after_ns;
  retentions_ = {};
}

void ReplicaImpl::set_peers(const ReplicaOptions& now) {
  c_.options.peers = now.peers;
  c_.options.far = now.far;
  c_.options.stretch = now.stretch;
  c_.options.voters_min = now.voters_min;
}

void ReplicaImpl::close(uint64_t now_ns) {
  if (closed_) return;
  step_down(steady(now_ns));
  memory_.queue.close();
  reads_.close();
  // A failure does no harm: the cursor only shortens the scan at the next start.
  if (!c_.region.hangs()) {
    c_.region.write_behind(false);
    (void)(withdrawn_ ? c_.region.await_superblock() : follower_.save_progress());
  }
  closed_ = true;
}

void ReplicaImpl::leave() {
  (void)c_.endpoint.revoke_all();  // a failure leaves no grant open that outlasts the endpoint
  c_.endpoint.publish_promise(Term{}, 0);
  if (owner(promised()) != c_.options.self) return;
  // The node's heartbeat goes on, so only a Hello tells the followers that the lead has ended.
  const control::Hello last = own_hello();
  for_each(c_.membership().members() - just(c_.options.self),
           [&](ReplicaId id) { c_.outbox.send_past(id, last); });
}

Result<std::unique_ptr<Replica>> Replica::open(const ReplicaOptions& options, pmem::Region& region,
                                               transport::Endpoint& endpoint,
                                               control::FailureDetector& detector,
                                               control::Outbox& outbox, uint64_t now_ns) {
  const auto superblock = expect_openable(options, region);
  if (!superblock.has_value()) return tl::unexpected(superblock.error());
  auto replica =
      std::make_unique<ReplicaImpl>(options, *superblock, region, endpoint, detector, outbox);
  if (const Code code = replica->recover(now_ns); code != Code::ok) {
    return fail(code, "replica: recovery could not write its region");
  }
  return replica;
}

}  // namespace caisson::replication
