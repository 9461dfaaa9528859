// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/durable_state.hpp"

#include <algorithm>

#include "base/invariant.hpp"

namespace caisson::replication {

namespace {

// The next start would refuse a superblock whose marks are in another order.
void expect_marks_in_order(const log::Superblock& next) {
  CAISSON_INVARIANT(next.committed <= next.validated.position,
                    "the saved commit mark never passes the saved cursor");
  CAISSON_INVARIANT(next.applied <= next.committed,
                    "the saved applied mark never passes the saved commit mark");
}

}  // namespace

// `superblock_` changes only once the new one is on the media, or behind a barrier, because replies
// and published values come from it. Both slots are written each time. Otherwise a replica that has
// lost the newer slot could take corruption below its cursor for the end of its log (P16), or
// forget what its salvage area holds (P15).
Code DurableState::write(const log::Superblock& next) {
  CAISSON_INVARIANT(!saving_, "one change of the superblock is under way at a time");
  expect_marks_in_order(next);
  const log::SuperblockBytes bytes = log::encode(next);
  const Code code = region_.write_superblock(bytes, pmem::Region::Slots::both);
  if (code == Code::ok) take(next);
  return code;
}

void DurableState::take(const log::Superblock& next) {
  CAISSON_INVARIANT(next.promised >= superblock_.promised,
                    "no change of the superblock takes a promise back (P3)");
  CAISSON_INVARIANT(superblock_.region_id == 0 || next.region_id == superblock_.region_id,
                    "a region keeps its id (P17)");
  CAISSON_INVARIANT(next.level >= superblock_.level, "the format level never falls (P28)");
  if (region_.behind() && !ahead_) before_ = superblock_;
  ahead_ = region_.behind();
  superblock_ = next;
}

// Each change builds on the finished one before it. Otherwise a late cursor could erase a promise.
const log::Superblock& DurableState::settled() {
  if (saving_) finish(region_.await_superblock());
  return superblock_;
}

bool DurableState::finish(Code state) {
  saving_ = state == Code::again;
  if (state == Code::ok) take(next_);
  return state == Code::ok;
}

Code DurableState::begin_incarnation(uint64_t region_id) {
  log::Superblock next = settled();
  ++next.incarnation.value;
  if (next.region_id == 0) next.region_id = next.birth != 0 ? next.birth : region_id;
  return write(next);
}

Code DurableState::save_places(const Progress& progress, const log::Membership& committed) {
  if (saving_) return Code::again;
  log::Superblock next = with(progress);
  next.birth = next.region_id;
  for_each(committed.members(), [&](ReplicaId id) {
    uint64_t& birth = next.membership.births[id.value];
    if (birth == 0) birth = committed.births[id.value];
  });
  return write_behind(progress.validated.end, next, Wait::never);
}

Code DurableState::save_repair(const Progress& progress) {
  if (saving_) return Code::again;
  log::Superblock next = with(progress);
  next.damaged_through = Position{0};
  return write_behind(progress.validated.end, next, Wait::never);
}

Code DurableState::save_level(const Progress& progress, uint32_t level) {
  if (saving_) return Code::again;
  log::Superblock next = with(progress);
  next.level = level;
  return write_behind(progress.validated.end, next, Wait::never);
}

Code DurableState::promise(Term term, uint64_t nonce, uint32_t level) {
  log::Superblock next = settled();
  CAISSON_INVARIANT(term > next.promised || (term == next.promised && nonce == next.promise_nonce),
                    "promises only rise, and a term is promised to one candidate (P3)");
  next.promised = term;
  next.promise_nonce = nonce;
  next.level = std::max(next.level, level);
  return write(next);
}

log::Superblock DurableState::with(const Progress& progress) {
  log::Superblock next = settled();
  // `validated` never goes back here, because it is evidence of what was once whole (P16). A leader
  // passes its commit mark as the new value, which may be lower. `validated` goes back only when
  // entries are dropped.
  if (progress.validated.position > next.validated.position) next.validated = progress.validated;
  next.committed = std::min(progress.committed, progress.validated.position);
  next.applied = std::min(progress.applied, next.committed);
  return next;
}

// Persists the ring from the saved cursor to `end`, and then `next`. Begins at the trim point if a
// trim has passed that cursor, because older bytes are no longer held.
Code DurableState::write_behind(Offset end, const log::Superblock& next, Wait wait) {
  const Offset from = std::max(superblock_.trim.end, std::min(superblock_.validated.end, end));
  CAISSON_INVARIANT(!saving_, "one change of the superblock is under way at a time");
  CAISSON_INVARIANT(next.validated.end <= std::max(end, superblock_.validated.end),
                    "a saved cursor covers only bytes that are persisted before it (P24)");
  expect_marks_in_order(next);
  next_ = next;
  Code code = region_.begin_superblock(log::encode(next), from, end > from ? end - from : 0);
  if (code == Code::again && wait == Wait::until_saved) code = region_.await_superblock();
  finish(code);
  return code;
}

Code DurableState::save_progress(const Progress& progress, Wait wait) {
  if (saving_ && wait == Wait::never) return Code::again;
  return write_behind(progress.validated.end, with(progress), wait);
}

Code DurableState::save_trim(const log::Cursor& to, const log::ViewRun& view,
                             const Progress& progress, Wait wait) {
  if (saving_ && wait == Wait::never) return Code::again;
  log::Superblock next = with(progress);
  next.trim = to;
  next.membership = view.membership;
  next.view_position = view.first;
  return write_behind(progress.validated.end, next, wait);
}

Code DurableState::save_base(const log::Cursor& base, const log::ViewRun& view,
                             uint64_t salvage_bytes, Position applied) {
  log::Superblock next = settled();
  next.trim = next.validated = base;
  next.committed = base.position;
  next.applied = applied;
  next.membership = view.membership;
  next.view_position = view.first;
  next.salvage_bytes = salvage_bytes;
  next.damaged_through = Position{0};
  return write(next);
}

Code DurableState::save_divergence(const log::Cursor& keep, uint64_t salvage_bytes) {
  log::Superblock next = settled();
  if (next.validated.position > keep.position) next.validated = keep;
  // A damaged replica is cut below its saved commit mark. `damaged_through` keeps the evidence.
  next.committed = std::min(next.committed, next.validated.position);
  next.applied = std::min(next.applied, next.committed);
  next.salvage_bytes = salvage_bytes;
  return write(next);
}

Code DurableState::save_grant(Term term, Position behind) {
  log::Superblock next = settled();
  next.granted = {term, behind};
  return write(next);
}

Code DurableState::save_removal(View view) {
  log::Superblock next = settled();
  next.removed_in = view;
  return write(next);
}

Code DurableState::save_damage(Position through) {
  log::Superblock next = settled();
  next.damaged_through = through;
  return write(next);
}

}  // namespace caisson::replication
