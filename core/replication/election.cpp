// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/election.hpp"

#include <algorithm>
#include <tuple>
#include <vector>

#include "base/invariant.hpp"
#include "core/replication/history.hpp"

namespace caisson::replication {

namespace {

constexpr size_t kFetchBytes = 256 * 1024;

// True if the log of `a` is the better one to adopt. The last term counts first, then the last
// position, so that the best log of a quorum has every committed entry.
bool better(const control::SealReply& a, const control::SealReply& b) {
  return std::tie(a.tail.term, a.tail.position) > std::tie(b.tail.term, b.tail.position);
}

History history_of(const control::SealReply& reply) {
  return {reply.trim, reply.tail, reply.epochs};
}

// True if `other` holds committed entries that the log of `reply` lacks. Then one of the two
// regions went back in time (P27), or the log of `reply` is not the best one.
bool lacks_committed_of(const control::SealReply& reply, const control::SealReply& other) {
  if (const auto common = last_common(history_of(reply), history_of(other))) {
    return *common < other.committed;
  }
  return other.committed >= std::max(reply.trim.position, other.trim.position);
}

}  // namespace

// All voters of our view and of the views in the replies, except this replica.
ReplicaSet Election::known() const {
  ReplicaSet all = c_.membership().electors();
  for_each(answered_, [&](ReplicaId id) {
    const auto& reply = replies_[id.value];
    if (reply.has_value()) all = all | reply->view.membership.electors();
  });
  all.remove(c_.options.self);
  return all;
}

void Election::send_to_silent(const control::Message& message) {
  for_each(known() - answered_, [&](ReplicaId id) { c_.outbox.send(id, message); });
}

void Election::send_seals(ReplicaSet to) {
  CAISSON_INVARIANT(c_.durable.superblock().promised == term_,
                    "a candidate promises its term before it seals another replica (P3)");
  for_each(to, [&](ReplicaId id) {
    c_.outbox.send(id, control::Seal{term_,
                                     nonce_,
                                     c_.membership().view,
                                     c_.state.batch_tail().term,
                                     c_.remembered[id.value],
                                     {},
                                     c_.formats()});
  });
}

control::PreSeal Election::pre_seal() const {
  return {suspect_, owner(suspect_), nonce_, c_.membership().view, c_.formats()};
}

// If every founder has just said that it reads the highest format level, the log begins there.
uint32_t Election::level_to_promise() const {
  const bool founds = stage_ == Stage::asking && is_founding(c_.state) &&
                      (c_.membership().members() - new_founders_).empty();
  return founds && c_.awaited_outsiders().empty() ? log::kFormatLevelMax : c_.known_level();
}

void Election::ask(Term suspect, uint64_t now_ns) {
  CAISSON_INVARIANT(stage_ == Stage::idle, "a replica stands in one election at a time");
  ++begun_;
  stage_ = Stage::asking;
  suspect_ = suspect;
  nonce_ = c_.random.next();
  replies_ = {};
  answered_ = agreed_ = new_founders_ = just(c_.options.self);
  deadline_ns_ = now_ns + kRetriesMax * c_.among_voters(c_.options.retry_ns);
  retry_ns_ = now_ns + c_.among_voters(c_.options.retry_ns);
  seen_ = std::max(seen_, c_.durable.superblock().promised);
  send_to_silent(pre_seal());
  if (would_do(agreed_) && seal(seen_, now_ns) != Code::ok) give_up();
}

// True if the replicas of `agreed` alone could elect a leader and commit entries (P21). To begin a
// new log, all of its founders have to agree.
bool Election::would_do(ReplicaSet agreed) const {
  const log::Membership& view = c_.membership();
  return view.suffices(agreed) && (!is_founding(c_.state) || (view.electors() - agreed).empty());
}

bool Election::highest_everywhere(Term term, ReplicaId dead) const {
  ReplicaSet under_it = just(c_.options.self);
  bool highest = true;
  for_each(c_.membership().electors() - under_it - just(dead), [&](ReplicaId id) {
    const Term promised = c_.endpoint.standing_of(id).promised;
    highest = highest && promised <= term;
    if (promised == term) under_it.add(id);
  });
  return highest && c_.membership().suffices(under_it);
}

void Election::succeed(ReplicaId dead, Term term, uint64_t now_ns) {
  if (!highest_everywhere(term, dead)) return ask(term, now_ns);
  if (seal(term, now_ns) != Code::ok) give_up();
}

void Election::on_preseal_reply(ReplicaId from, const control::PreSealReply& reply,
                                uint64_t now_ns) {
  if (stage_ != Stage::asking || reply.nonce != nonce_) return;
  seen_ = std::max(seen_, reply.promised);
  answered_.add(from);
  if (reply.stale) agreed_.add(from);
  if (reply.founding && reply.formats.reads >= log::kFormatLevelMax) new_founders_.add(from);
  if (would_do(agreed_)) {
    if (seal(seen_, now_ns) != Code::ok) give_up();
  } else if ((known() - answered_).empty()) {
    give_up();
  }
}

Code Election::seal(Term seen, uint64_t now_ns) {
  CAISSON_INVARIANT(stage_ == Stage::idle || (stage_ == Stage::asking && would_do(agreed_)),
                    "a candidate that has asked seals only with the consent of a quorum (P21)");
  const uint32_t level = level_to_promise();
  if (stage_ != Stage::asking) ++begun_;
  stage_ = Stage::idle;
  seen_ = std::max({seen_, seen, c_.durable.superblock().promised});
  nonce_ = c_.random.next() | 1;  // 0 is "no promise yet"
  // Skips some rounds at random. Otherwise a replica that has forgotten its terms unnoticed could
  // reuse one, and entries are told apart by their term (P14, P27).
  term_ = term_above(Term{seen_.value + (nonce_ >> 48 << 8)}, c_.options.self);
  if (term_ <= seen_) return Code::too_large;  // a peer has named a term with no other above it
  seen_ = term_;
  ++c_.lost_terms;
  attached_ = false;
  holder_ = ReplicaId{};
  replies_ = {};
  agreed_ = {};
  answered_ = just(c_.options.self);
  // Our own promise is persistent before any other replica hears of the term (P3). Our own ring is
  // sealed like any other (P1, P2).
  if (const Code code = c_.durable.promise(term_, nonce_, level); code != Code::ok) return code;
  c_.announce();
  // The others seal their rings while we seal ours.
  send_seals(known() - answered_);
  if (const Code code = follower_.seal_ring(Follower::Extent::tail); code != Code::ok) return code;
  stage_ = Stage::sealing;
  begin_to_wait(now_ns);
  const Code own = follower_.damaged() ? Code::damaged : Code::ok;
  on_seal_reply(c_.options.self, follower_.seal_reply(term_, nonce_, own), now_ns);
  return Code::ok;
}

void Election::begin_to_wait(uint64_t now_ns) {
  doublings_ = 0;
  deadline_ns_ = now_ns + c_.in_election(kRetriesMax * c_.options.retry_ns);
  retry_ns_ = now_ns + c_.in_election(c_.options.retry_ns);
}

void Election::on_seal_reply(ReplicaId from, const control::SealReply& reply, uint64_t now_ns) {
  if (stage_ != Stage::sealing && stage_ != Stage::fetching) return;
  if (reply.term != term_ || reply.nonce != nonce_) return;
  if (reply.code == Code::fenced) {
    // A promise at or above ours exists, so this term can no longer win (P3).
    seen_ = std::max(seen_, reply.promised);
    give_up();
    return;
  }
  if (reply.code != Code::ok && reply.code != Code::damaged) return;
  if (!consistent(history_of(reply))) return;
  // Answers are numbered. A late one describes a ring that has changed since.
  if (replies_[from.value].has_value() && reply.answer <= replies_[from.value]->answer) return;
  const ReplicaSet known_before = known();
  answered_.add(from);
  replies_[from.value] = reply;
  // A replica that has found damage since its first answer may now lack acknowledged entries (P16).
  if (reply.code != Code::ok) agreed_.remove(from);
  const bool adoptable = reply.code == Code::ok && reply.tail.term < term_;
  if (stage_ == Stage::fetching && from == holder_ && !adoptable) {
    c_.endpoint.detach(holder_);
    give_up();
  }
  if (stage_ != Stage::sealing) return;
  if (reply.code == Code::ok) agreed_.add(from);
  if (const ReplicaId best = chosen(); best != ReplicaId{}) return adopt(best, now_ns);
  // A founder whose place has gone to its lost region cannot win. While it waits, it refuses the
  // other candidates, who need its consent.
  if (!agreed_.empty() && (known() - answered_).empty()) {
    const control::SealReply& latest = *replies_[best_of(agreed_).value];
    if (is_founding(latest) && !c_.is_elector(latest.view.membership)) return give_up();
  }
  // Voters that only this reply has named are sealed, too.
  send_seals(known() - known_before - answered_);
}

void Election::on_stranger(ReplicaId from, const control::SealReply& reply, uint64_t now_ns) {
  if (stage_ != Stage::sealing || reply.term != term_ || reply.nonce != nonce_) return;
  if (reply.code != Code::ok && reply.code != Code::damaged) return;
  answered_.add(from);
  if (const ReplicaId best = chosen(); best != ReplicaId{}) adopt(best, now_ns);
}

// Returns the replica with the best log. This is our own replica unless another log is better,
// because it then has nothing to fetch.
ReplicaId Election::best_of(ReplicaSet candidates) const {
  ReplicaId best = candidates.has(c_.options.self) ? c_.options.self : ReplicaId{};
  for_each(candidates, [&](ReplicaId id) {
    const bool first = best == ReplicaId{};
    if (first || better(*replies_[id.value], *replies_[best.value])) best = id;
  });
  return best;
}

// Returns the replica whose log is to be adopted, or 0 until enough replicas have answered. This is
// the best log, unless a region went back in time unnoticed. The best log may then lack committed
// entries of another replica, which therefore cannot follow it (P27). In that case the best log
// that a quorum can follow is adopted.
ReplicaId Election::chosen() const {
  if (!agreed_.has(c_.options.self)) return ReplicaId{};
  for (ReplicaSet left = agreed_; !left.empty();) {
    const ReplicaId best = best_of(left);
    ReplicaSet followers = agreed_;
    for_each(agreed_, [&](ReplicaId id) {
      if (lacks_committed_of(*replies_[best.value], *replies_[id.value])) followers.remove(id);
    });
    if (complete(best, followers)) return followers.has(c_.options.self) ? best : ReplicaId{};
    if (followers == agreed_) return ReplicaId{};
    left.remove(best);
  }
  return ReplicaId{};
}

// True if `followers` have an election quorum of the last view in the log of `best` (P18). One view
// is enough: it was appended only after the view before it had committed, so their quorums meet. A
// vote counts only under the region id that the view names.
bool Election::complete(ReplicaId best, ReplicaSet followers) const {
  const control::SealReply& latest = *replies_[best.value];
  const log::Membership& view = latest.view.membership;
  ReplicaSet votes;
  for_each(followers, [&](ReplicaId id) {
    const control::SealReply& reply = *replies_[id.value];
    CAISSON_INVARIANT(reply.code == Code::ok, "a damaged replica has no vote (P16)");
    if (log::speaks_for(view.births[id.value], reply.birth, reply.region_id)) votes.add(id);
  });
  if (!c_.is_elector(view) || !view.elects(votes)) return false;
  if (!is_founding(latest)) return true;
  // No replica that answered has heard of a leader of this log. A founder that did not answer may
  // have acknowledged entries together with regions that were recreated since, so every founder
  // must answer. Recreated regions have no vote. If they are a commit quorum, the regions that were
  // lost could have acknowledged entries without the others.
  const ReplicaSet others = view.electors() - votes;
  return (others - answered_).empty() && !view.commits(others);
}

std::optional<log::Membership> Election::founders() const {
  const ReplicaId best = holder_ == ReplicaId{} ? c_.options.self : holder_;
  const control::SealReply& latest = *replies_[best.value];
  if (!is_founding(latest)) return std::nullopt;
  log::Membership view = latest.view.membership;
  bool all = true;
  for_each(view.electors(), [&](ReplicaId id) {
    const auto& reply = replies_[id.value];
    if (!reply.has_value()) return;  // created with another quorum system; its place stays open
    all = all && reply->region_id != 0;
    view.births[id.value] = reply->region_id;
  });
  return all ? std::optional(view) : std::nullopt;
}

void Election::adopt(ReplicaId from, uint64_t now_ns) {
  CAISSON_INVARIANT(stage_ == Stage::sealing, "a candidate adopts one log in a term");
  CAISSON_INVARIANT(agreed_.has(from) && agreed_.has(c_.options.self),
                    "the adopted log and the own one are sealed and undamaged (P18)");
  holder_ = from;
  const control::SealReply& best = *replies_[holder_.value];
  if (best.tail.term >= term_) {
    give_up();  // an entry of our term, or of a later one, already exists (P3)
    return;
  }
  if (holder_ == c_.options.self) {
    holder_ = ReplicaId{};
    stage_ = Stage::won;
    return;
  }
  stage_ = Stage::fetching;
  retry_ns_ = now_ns + c_.among_voters(c_.options.retry_ns);
  if (best.grant.has_value()) return fetch_under(*best.grant);
  ask_holder();
}

void Election::ask_holder() {
  const control::SealReply& best = *replies_[holder_.value];
  c_.outbox.send(holder_, control::GrantRequest{term_, nonce_, best.answer, best.tail});
}

void Election::on_grant_reply(ReplicaId from, const control::GrantReply& reply) {
  if (stage_ != Stage::fetching || from != holder_ || attached_) return;
  if (reply.term != term_ || reply.nonce != nonce_) return;
  const control::SealReply& best = *replies_[holder_.value];
  if (reply.answer != best.answer) return;
  if (reply.code != Code::ok) return give_up();
  fetch_under(reply.grant);
}

void Election::fetch_under(const transport::Grant& grant) {
  if (c_.endpoint.attach(holder_, grant, replies_[holder_.value]->tail.end) != Code::ok) {
    return give_up();
  }
  attached_ = true;
  go_on_fetching();
}

void Election::go_on_fetching() {
  const Code code = fetch();
  if (code == Code::again) return;
  if (code != Code::ok) {
    c_.endpoint.detach(holder_);
    give_up();
    return;
  }
  stage_ = Stage::won;
}

// The replica whose log is adopted may have trimmed further than this one, so that its newest
// entries do not fit into this ring. This replica then trims, too. It has applied these entries,
// because a leader trims only what every voter has applied (R8).
bool Election::make_room_for(const control::SealReply& best) {
  if (best.tail.end <= c_.state.window_end()) return true;
  const Position to = std::min({best.trim.position, follower_.trimmable(), c_.state.committed()});
  if (to > c_.state.trimmed() && follower_.trim(to) != Code::ok) return false;
  return best.tail.end <= c_.state.window_end();
}

Code Election::fetch() {
  CAISSON_INVARIANT(stage_ == Stage::fetching && attached_,
                    "a candidate fetches only under the grant of the adopted replica");
  const control::SealReply& best = *replies_[holder_.value];
  if (!make_room_for(best)) return Code::held;
  const auto common = last_common(replication::history_of(c_.state), history_of(best));
  if (!common.has_value()) return Code::trimmed;
  auto keep = c_.state.cursor_at(*common);
  if (!keep.has_value()) return keep.error().code;
  if (best.tail.end < keep->end) return Code::invalid;  // no log ends before its own entries
  keep->term = c_.state.term_at(*common);
  if (const Code code = follower_.cut(*keep, term_); code != Code::ok) return code;
  if (c_.waits_for_disk()) return Code::again;
  std::vector<std::byte> buffer(kFetchBytes);
  for (Offset at = keep->end; at < best.tail.end;) {
    const size_t n = std::min<uint64_t>(best.tail.end - at, buffer.size());
    if (!c_.endpoint.read(holder_, at, buffer.data(), n)) return Code::io;
    CAISSON_INVARIANT(at + n <= c_.state.window_end(),
                      "fetched entries take only free room of the ring");
    c_.region.store_ring(at, buffer.data(), n);
    at = at + n;
  }
  const Code code = c_.region.persist_ring(keep->end, best.tail.end - keep->end);
  return code == Code::ok ? follower_.resume_at(best.tail) : code;
}

void Election::poll(uint64_t now_ns) {
  if (stage_ == Stage::idle || stage_ == Stage::won) return;
  if (now_ns >= deadline_ns_) {
    if (stage_ == Stage::fetching) c_.endpoint.detach(holder_);
    give_up();
    return;
  }
  if (stage_ == Stage::fetching && attached_) return go_on_fetching();
  if (now_ns < retry_ns_) return;
  retry_ns_ = now_ns + c_.among_voters(c_.options.retry_ns);
  if (stage_ != Stage::asking) {
    doublings_ = std::min(doublings_ + 1, c_.options.seal_doublings);
    const uint64_t longer_ns = (retry_ns_ - now_ns) * ((uint64_t{1} << doublings_) - 1);
    retry_ns_ += longer_ns;
    deadline_ns_ += longer_ns;
  }
  switch (stage_) {
    case Stage::asking: send_to_silent(pre_seal()); break;
    case Stage::sealing: send_seals(known() - answered_); break;
    case Stage::fetching: ask_holder(); break;
    case Stage::idle:
    case Stage::won: break;
  }
}

}  // namespace caisson::replication
