// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader/commit_counter.hpp"

#include <algorithm>

#include "base/invariant.hpp"
#include "transport/target_store.hpp"

namespace caisson::replication {

CommitCounter::CommitCounter(Context& context, Term term, Followers& followers,
                             std::span<BatchEnd> batches)
    : c_(context),
      term_(term),
      followers_(followers),
      batches_(batches),
      targets_store_(context.endpoint.persists_by() == transport::kTargetStore),
      handed_end_(context.state.tail().end),
      own_placed_(handed_end_),
      own_persisted_(handed_end_),
      replicated_position_(context.state.committed()) {}

void CommitCounter::follow_view() {
  const log::Membership& view = c_.membership();
  voters_ = view.voters;
  outgoing_ = view.outgoing;
  commit_voters_ = view.quorum.commits(static_cast<uint32_t>(voters_.count()));
  commit_outgoing_ = view.quorum.commits(static_cast<uint32_t>(outgoing_.count()));
  const auto voters = static_cast<uint32_t>(voters_.count());
  CAISSON_INVARIANT(commit_voters_ + view.quorum.elects(voters) > voters,
                    "every quorum that commits meets every quorum that elects");
}

log::Cursor CommitCounter::last_handed() const {
  if (handed_ == 0) return c_.state.tail();
  const BatchEnd& last = batch(handed_ - 1);
  return {last.position, last.end, term_, last.chain};
}

// Finds the count-th highest mark of the set. Insertion is fast enough for so few.
Offset CommitCounter::reached_by(ReplicaSet set, uint32_t count, Mark mark, Offset own) const {
  uint64_t highest[kReplicaIdMax + 1];  // not cleared, because only kept marks are read
  uint32_t kept = 0;
  if (set.has(c_.options.self)) highest[kept++] = own.value;
  set.remove(c_.options.self);
  for_each(set, [&](ReplicaId id) {
    const uint64_t value = followers_[id].counted(followers_[id].*mark).value;
    uint32_t i = kept++;
    for (; i > 0 && highest[i - 1] < value; --i) highest[i] = highest[i - 1];
    highest[i] = value;
  });
  return Offset{count != 0 && count <= kept ? highest[count - 1] : 0};
}

// In a joint view, both the voters and the outgoing ones have to agree.
Offset CommitCounter::reached_by_quorum(Mark mark, Offset own) const {
  const Offset reached = reached_by(voters_, commit_voters_, mark, own);
  if (outgoing_.empty()) [[likely]]
    return reached;
  return std::min(reached, reached_by(outgoing_, commit_outgoing_, mark, own));
}

// The voters that have persisted the log up to `end`.
ReplicaSet CommitCounter::holders_of(Offset end) const {
  ReplicaSet holders;
  for_each(voters_ | outgoing_, [&](ReplicaId id) {
    const Offset copied = followers_[id].counted(followers_[id].persisted);
    if ((id == c_.options.self ? own_persisted_ : copied) >= end) holders.add(id);
  });
  return holders;
}

// Called before the marks of the follower rise. The bytes that count already go on counting.
void CommitCounter::await_validation(ReplicaId id) {
  FollowerState& peer = followers_[id];
  peer.valid_end = peer.counted(peer.persisted);
  unvalidated_.add(id);
}

// Returns the number of followers whose copy counts further now.
uint32_t CommitCounter::take_validations() {
  uint32_t risen = 0;
  for_each(unvalidated_, [&](ReplicaId id) {
    const FollowerState& peer = followers_[id];
    if (peer.valid_end < peer.placed && followers_.read_valid_end(id)) ++risen;
    if (peer.valid_end >= peer.placed) unvalidated_.remove(id);
  });
  return risen;
}

uint32_t CommitCounter::take_completions(uint64_t now_ns) {
  const size_t taken = c_.endpoint.poll(completions_);
  for (const transport::Completion& done : std::span(completions_).first(taken)) {
    if (done.target == c_.options.self) {
      // A page of the region was lost. Bytes that went to the page put in its place do not last
      // (R44).
      if (c_.region.poisoned()) continue;
      own_placed_ = std::max(own_placed_, std::min(done.placed_through, handed_end_));
      own_persisted_ = std::max(own_persisted_, std::min(done.persisted_through, handed_end_));
      continue;
    }
    if (!followers_.attached(done.target)) continue;
    if (done.code != Code::ok) {
      const bool far = c_.options.far.has(done.target);
      followers_.unseal(done.target,
                        now_ns + (far ? c_.retry_ns(done.target) : c_.options.reseal_ns));
      continue;
    }
    if (targets_store_ || c_.options.far.has(done.target)) await_validation(done.target);
    FollowerState& peer = followers_[done.target];
    peer.placed = std::max(peer.placed, done.placed_through);
    peer.persisted = std::max(peer.persisted, done.persisted_through);
    peer.expect_offsets_in_order();
  }
  const uint32_t work = static_cast<uint32_t>(taken) + take_validations();
  if (work > 0) count();
  return work;
}

void CommitCounter::count() {
  const ReplicaSet all = voters_ | outgoing_;
  // In the common case every voter has persisted all bytes that were handed over. Counting then
  // gives the same marks, but takes longer.
  const bool everywhere = all.has(c_.options.self) && own_persisted_ >= handed_end_ &&
                          unvalidated_.empty() && followers_.hold(all, handed_end_);
  const Offset persisted =
      everywhere ? handed_end_ : reached_by_quorum(&FollowerState::persisted, own_persisted_);
  const Offset placed =
      everywhere ? handed_end_ : reached_by_quorum(&FollowerState::placed, own_placed_);
  const uint64_t before = committed_;
  while (committed_ != handed_ && batch(committed_).end <= persisted) ++committed_;
  if (committed_ != before) {
    // The first batch of a term ends after its term-start entry, so older entries are never counted
    // alone (P8, H6).
    const BatchEnd& last = batch(committed_ - 1);
    CAISSON_INVARIANT(everywhere || c_.membership().commits(holders_of(last.end)),
                      "an entry commits only once a quorum of the view has persisted it (P8)");
    CAISSON_INVARIANT(last.position > committed_cursor_.position,
                      "a leader's commit mark only rises");
    committed_cursor_.position = last.position;  // field by field, as in note_handed()
    committed_cursor_.end = last.end;
    committed_cursor_.term = term_;
    committed_cursor_.chain = last.chain;
    c_.state.commit(last.position, last.end);
    marks_.committed = last.position;
  }
  replicated_ = std::max(replicated_, committed_);
  while (replicated_ != handed_ && batch(replicated_).end <= placed) ++replicated_;
  if (replicated_ > 0) {
    replicated_position_ = std::max(replicated_position_, batch(replicated_ - 1).position);
  }
  marks_.replicated_end = placed;
  marks_.own_end = own_persisted_;
  marks_.all_end = everywhere ? handed_end_
                              : reached_by(all, static_cast<uint32_t>(all.count()),
                                           &FollowerState::persisted, own_persisted_);
}

}  // namespace caisson::replication
