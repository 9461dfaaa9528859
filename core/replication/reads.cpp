// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/reads.hpp"

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"
#include "core/replication/proof.hpp"

namespace caisson::replication {

Reads::Reads(Context& context, std::optional<Leader>& leader, const Follower& follower)
    : c_(context),
      leader_(leader),
      follower_(follower),
      first_nonce_(SplitMix(context.options.seed).next() >> 1),
      nonce_(first_nonce_) {
  waiting_.reserve(kWaitingMax);
  ready_.reserve(kWaitingMax);
  askers_.reserve(kAskersMax);
}

ReadPoint Reads::begin(ReadPath path, uint64_t tag, uint64_t timeout_ns, uint64_t now_ns) {
  const bool voters_near = (c_.state.possible_voters() & c_.options.far).empty();
  if (path == ReadPath::proof && !(c_.options.proves_reads && voters_near)) path = ReadPath::leader;
  const uint64_t round = path != ReadPath::log && leader_ ? ask_voters() : 0;
  if (path != ReadPath::log && leader_) {
    const ReadPoint point = leader_->prove(round);
    if (point.code == Code::ok) return {tag, Code::ok, point.position};
    if (timeout_ns == 0) return {tag, Code::no_quorum, {}};
  }
  if (waiting_.size() + ready_.size() >= kWaitingMax) return {tag, Code::again, {}};
  Waiting& waiting = waiting_.emplace_back();
  waiting.tag = tag;
  waiting.path = path;
  waiting.round = round;
  waiting.deadline_ns = deadline(now_ns, timeout_ns);
  return {tag, Code::not_yet, {}};
}

size_t Reads::take(std::span<ReadPoint> out) {
  const size_t n = std::min(out.size(), ready_.size());
  std::copy_n(ready_.begin(), n, out.begin());
  ready_.erase(ready_.begin(), ready_.begin() + static_cast<std::ptrdiff_t>(n));
  return n;
}

uint32_t Reads::advance(uint64_t now_ns) {
  follow_entry();
  uint32_t work = leader_ ? lead(*leader_, now_ns) : follow(now_ns);
  work += answer(now_ns);
  return work;
}

// ---- Leading ----

// Returns the round whose answers prove the lead. 0: a proof reads the promises itself.
uint64_t Reads::ask_voters() {
  return c_.endpoint.ask_standings(c_.state.possible_voters() - just(c_.options.self));
}

void Reads::on_request(ReplicaId from, const control::ReadRequest& request) {
  if (!request.through_log) {
    const uint64_t round = leader_ ? ask_voters() : 0;
    const ReadPoint point = leader_ ? leader_->prove(round) : ReadPoint{0, Code::not_leader, {}};
    if (round != 0 && point.code == Code::no_quorum && askers_.size() < kAskersMax)
      return askers_.push_back({from, request.nonce, 0, round});
    return c_.outbox.send(from, control::ReadReply{request.nonce, point.code, point.position});
  }
  const Code code = !(leader_ && leader_->serving()) ? Code::not_leader
                    : askers_.size() >= kAskersMax   ? Code::again
                                                     : Code::ok;
  if (code != Code::ok) return c_.outbox.send(from, control::ReadReply{request.nonce, code, {}});
  askers_.push_back({from, request.nonce, begun_ + 1});
}

// Looks after the entry that is under way for readers. If its term is over, the entry may still be
// committed, but this replica cannot tell, and the readers need another one.
void Reads::follow_entry() {
  if (entry_at_ == Position{}) return;
  const bool ours = leader_ && leader_->serving() && leader_->term() == entry_term_;
  if (ours && c_.state.committed() < entry_at_) return;
  if (ours) {
    CAISSON_INVARIANT(done_ < begun_, "an entry for readers answers them once");
    done_ = begun_;
    done_at_ = entry_at_;
  }
  entry_at_ = Position{};
}

uint32_t Reads::append_entry(Leader& leader) {
  if (entry_at_ != Position{}) return 0;
  const Code code = leader.append_noop();
  if (code == Code::ok) {
    ++begun_;
    entry_at_ = c_.state.tail().position;
    entry_term_ = leader.term();
    return 1;
  }
  for (Waiting& w : waiting_) {
    if (w.path == ReadPath::log && w.position == Position{}) w.reason = code;
  }
  return 0;
}

uint32_t Reads::answer_askers(const Leader& leader) {
  return static_cast<uint32_t>(std::erase_if(askers_, [&](const Asker& asker) {
    const Code by_entry = asker.turn <= done_ ? Code::ok : Code::no_quorum;
    const ReadPoint point =
        asker.round != 0 ? leader.prove(asker.round) : ReadPoint{0, by_entry, done_at_};
    if (point.code == Code::no_quorum) return false;
    c_.outbox.send(asker.id, control::ReadReply{asker.nonce, point.code, point.position});
    return true;
  }));
}

uint32_t Reads::lead(Leader& leader, uint64_t now_ns) {
  const uint32_t work = answer_askers(leader);
  bool entry_wanted = std::ranges::any_of(askers_, [](const Asker& one) { return one.round == 0; });
  bool answers_wanted = std::ranges::any_of(askers_, &Asker::round);
  ReadPoint proof{0, Code::not_yet, {}};  // one proof serves all reads of a round
  uint64_t proven_round = 0;
  for (Waiting& w : waiting_) {
    if (w.position != Position{}) continue;
    if (w.path == ReadPath::log) {
      if (w.turn == 0) w.turn = begun_ + 1;
      if (w.turn <= done_) w.position = done_at_;
      entry_wanted = entry_wanted || w.turn > done_;
      continue;
    }
    if (w.round == 0) w.round = ask_voters();
    if (std::exchange(proven_round, w.round) != w.round || proof.code == Code::not_yet)
      proof = leader.prove(w.round);
    w.reason = proof.code;
    if (proof.code == Code::ok) w.position = proof.position;
    answers_wanted = answers_wanted || (w.round != 0 && proof.code != Code::ok);
  }
  // A question may be lost with its connection.
  if (answers_wanted && now_ns >= ask_voters_ns_) {
    ask_voters_ns_ = now_ns + c_.among_voters(c_.options.retry_ns);
    (void)ask_voters();
  }
  return entry_wanted ? work + append_entry(leader) : work;
}

// ---- Following ----

uint32_t Reads::follow(uint64_t now_ns) {
  for (const Asker& asker : askers_) {
    c_.outbox.send(asker.id, control::ReadReply{asker.nonce, Code::not_leader, {}});
  }
  askers_.clear();
  prove();
  return ask(false, now_ns) + ask(true, now_ns);
}

void Reads::prove() {
  const Term promised = c_.durable.superblock().promised;
  Proof proof{Code::not_yet, {}};
  for (Waiting& w : waiting_) {
    if (w.path != ReadPath::proof) continue;
    // A far replica has become a voter since the read began.
    if (!(c_.state.possible_voters() & c_.options.far).empty() && w.position == Position{}) {
      w.path = ReadPath::leader;
      continue;
    }
    // The position may be that of an entry of an older term, which may never be committed. So a new
    // position is needed.
    if (w.proven != promised) w.position = Position{};
    if (w.position != Position{}) continue;
    if (proof.code == Code::not_yet) proof = prove_following(c_, follower_);
    w.reason = proof.code;
    // One message costs less than this proof in every turn, until the follower has caught up.
    if (proof.code != Code::ok && proof.far_behind) w.path = ReadPath::leader;
    if (proof.code != Code::ok) continue;
    w.position = proof.position;
    w.proven = promised;
  }
}

uint32_t Reads::ask(bool through_log, uint64_t now_ns) {
  const ReadPath path = through_log ? ReadPath::log : ReadPath::leader;
  Question& question = questions_[through_log ? 1 : 0];
  if (now_ns < question.again_ns) return 0;
  const auto wants = [&](const Waiting& w) { return w.path == path && w.position == Position{}; };
  if (std::none_of(waiting_.begin(), waiting_.end(), wants)) return 0;
  const ReplicaId known =
      follower_.granted() ? follower_.leader() : owner(c_.durable.superblock().promised);
  if (known == ReplicaId{} || known == c_.options.self) return 0;
  question = {++nonce_, now_ns + c_.retry_ns(known)};
  for (Waiting& w : waiting_) {
    if (wants(w) && w.ticket == 0) w.ticket = nonce_;
  }
  c_.outbox.send(known, control::ReadRequest{nonce_, through_log});
  return 1;
}

// A reply answers all reads that began before its question was sent.
void Reads::on_reply(const control::ReadReply& reply, uint64_t now_ns) {
  if (reply.nonce <= first_nonce_ || reply.nonce > nonce_) return;
  for (Waiting& w : waiting_) {
    if (w.ticket == 0 || w.ticket > reply.nonce || w.position != Position{}) continue;
    w.reason = reply.code;
    if (reply.code == Code::ok) w.position = reply.position;
  }
  for (Question& question : questions_) {
    if (question.nonce == reply.nonce && reply.code == Code::ok) question.again_ns = now_ns;
  }
}

// ---- Ends ----

uint32_t Reads::answer(uint64_t now_ns) {
  const Position committed = c_.state.committed();
  const size_t before = waiting_.size();
  std::erase_if(waiting_, [&](const Waiting& w) {
    const bool known = w.position != Position{};
    if (known && w.position <= committed) {
      ready_.push_back({w.tag, Code::ok, w.position});
      return true;
    }
    if (now_ns < w.deadline_ns) return false;
    const Code reason = known ? Code::timed_out : w.reason;
    ready_.push_back({w.tag, reason == Code::not_leader ? Code::no_quorum : reason, {}});
    return true;
  });
  return static_cast<uint32_t>(before - waiting_.size());
}

void Reads::close() {
  for (const Waiting& w : waiting_) ready_.push_back({w.tag, Code::closed, {}});
  waiting_.clear();
  askers_.clear();
}

}  // namespace caisson::replication
