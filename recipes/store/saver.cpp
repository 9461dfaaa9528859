// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/store/saver.hpp"

#include "base/log_owner.hpp"
#include "base/text.hpp"

namespace caisson::recipes::store {

namespace {

constexpr uint64_t kSnapshotsPerRing = 4;
constexpr uint64_t kLooksPerRing = 16;
// A trim waits for the snapshots of the other voters, so the leader looks again, ever less often.
constexpr uint64_t kLookMinNs = 2'000'000;
constexpr uint64_t kLookMaxNs = kSecondNs / 2;

}  // namespace

void Saver::start() {
  hold_entries(shared_.log(), shared_.snapshots->covered());
  worker_.start("caisson-save", [this] { return step(); });
}

void Saver::note_snapshot(uint64_t log_bytes) {
  saved_log_bytes_ = log_bytes;
  active_ = true;
  worker_.wake();
}

void Saver::note_progress(uint64_t log_bytes) {
  if (log_bytes - noted_log_bytes_ < shared_.ring_bytes / kLooksPerRing) return;
  noted_log_bytes_ = log_bytes;
  if (!shared_.archives) active_ = true;
  worker_.wake();
}

uint64_t Saver::step() {
  if (has_passed(resume_ns_) && is_due()) {
    const bool saved = save(deadline_in(kRetryMaxNs)).has_value();
    resume_ns_ = saved ? 0 : deadline_in(retry_ns_);
    retry_ns_ = saved ? kRetryMinNs : std::min(2 * retry_ns_, kRetryMaxNs);
  }
  release_room();
  shared_.snapshots->sweep();
  look_ns_ = active_.exchange(false) ? kLookMinNs : std::min(2 * look_ns_, kLookMaxNs);
  return look_ns_;
}

bool Saver::is_due() {
  const uint64_t saved_log_bytes = saved_log_bytes_;
  const GuardedMachine::Progress now = shared_.machine.progress();
  if (now.applied.position == Position{}) return false;
  const SnapshotDirectory& snapshots = *shared_.snapshots;
  const auto last = snapshots.checkpoint();
  if (snapshots.condition().snapshot_error) return true;
  if (last->position < snapshots.demanded() && snapshots.demanded() <= now.applied.position)
    return true;
  const uint64_t of_ring = shared_.ring_bytes / kSnapshotsPerRing;
  const uint64_t chosen = shared_.options.snapshot_after_bytes;
  // So snapshots write about as much as the log does, however large the state is.
  const uint64_t after_bytes = chosen != 0 ? chosen : std::max(of_ring, last->bytes());
  const uint64_t unsaved_bytes = now.log_bytes - saved_log_bytes;
  return unsaved_bytes >= after_bytes ||
         (unsaved_bytes >= of_ring && (!shared_.archives || ring_is_stuck()));
}

// If another voter has no archive, only a trim frees the ring.
bool Saver::ring_is_stuck() {
  if (!has_passed(ring_look_ns_)) return false;
  ring_look_ns_ = deadline_in(2 * kSecondNs);
  const auto status = shared_.log().status();
  const bool crowded = status && status->used_bytes > status->ring_bytes / 8 * 5;
  const auto from =
      crowded ? std::optional(status->ring_trimmed.value_or(status->marks.trimmed)) : std::nullopt;
  return std::exchange(crowded_from_, from) == from && crowded;
}

Result<void> Saver::write_files(uint64_t deadline_ns, GuardedMachine::Progress& at) try {
  StoreMachine::Rest rest;
  {
    const GuardedMachine::Turn turn(shared_.machine, {}, deadline_ns);
    at = shared_.machine.progress();
    if (turn.code() != Code::ok || at.applied.position == Position{})
      return fail(Code::timed_out, "no snapshot can be saved now: " + shared_.why_behind());
    rest = turn.machine().save(shared_.snapshots->saving_directory());
  }
  const InApplication inside(&shared_.machine);
  if (rest) rest();
  // The entries of a lost page of the ring have read as zeros.
  const auto status = shared_.log().status();
  if (status && !status->poison.poisoned) return {};
  return fail(Code::io, "its state may rest on a lost page of its region. Replace this replica");
} catch (...) {
  return thrown_by("save() in " + shared_.snapshots->directory());
}

Result<Position> Saver::save(uint64_t deadline_ns) {
  SnapshotDirectory& snapshots = *shared_.snapshots;
  const std::lock_guard files(shared_.machine.files_mutex());
  const std::string directory = snapshots.saving_directory();
  GuardedMachine::Progress at;
  snapshots.set_saving(true);
  Result<void> done = remove_tree(directory);
  if (done) done = make_directory(directory);
  if (done) done = write_files(deadline_ns, at);
  if (done) done = snapshots.adopt(at.applied);
  (void)remove_tree(directory);  // the next save reports a failure
  snapshots.set_saving(false);
  if (!done) {
    if (done.error().code == Code::damaged) shared_.spoilt = true;
    if (done.error().code != Code::timed_out) snapshots.note_save_error(done.error());
    return tl::unexpected(done.error());
  }
  // A fetched snapshot does not end this trouble, or the replica would vote and hold the ring
  // again.
  snapshots.note_save_error(std::nullopt);
  note_snapshot(at.log_bytes);
  return at.applied.position;
}

// The mark of the region may be ahead of the snapshot: after a restore, after the loss of a
// snapshot, or if `caisson node` has run on it.
void Saver::hold_entries(Log& log, Position saved) {
  if (hold_ && held_log_ == &log && hold_->advance(saved + 1) == Code::ok) return;
  auto held = log.hold(saved + 1, {.name = "snapshot of the store", .ttl_ns = kNoDeadline});
  hold_ = held ? std::move(*held) : nullptr;
  held_log_ = &log;
}

// The engine trims only what every voter has marked as applied. A refused call is repeated in the
// next step.
void Saver::release_room() {
  Log& log = shared_.log();
  const Position saved = shared_.snapshots->covered();
  hold_entries(log, saved);
  if (!shared_.snapshots->confirmed()) return;
  const Marks marks = log.marks();
  if (marks.applied < saved) (void)log.mark_applied(saved);
  const Leadership known = log.leadership();
  if (!known.is_self) return;
  // This stream declares the store as the owner of the log.
  if (announced_in_ != known.term &&
      log.appender({.client = kStoreClient, .outstanding_max = 1, .timeout_ns = kLookMaxNs}))
    announced_in_ = known.term;
  if (!shared_.options.trims || saved <= std::max(marks.trimmed, kBeforeAllCommands)) return;
  const Position through = std::min(log.trimmable(), saved);
  if (through > std::max(marks.trimmed, kBeforeAllCommands)) (void)log.trim(through);
}

}  // namespace caisson::recipes::store
