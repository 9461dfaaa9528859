// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/store/replayer.hpp"

#include "base/text.hpp"

namespace caisson::recipes::store {

namespace {

constexpr uint64_t kIdleLookNs = kSecondNs / 20;
// Answers and queries wait for the end of a turn.
constexpr uint64_t kTurnNs = 200'000;
constexpr uint64_t kCommandsPerLook = 16;
constexpr uint64_t kEntryOverheadBytes = 2 * kCacheLineBytes;  // header and padding, at most
// A peer mostly repairs a corrupt entry sooner, which is cheaper than a snapshot.
constexpr uint64_t kUnreadableLooks = 30;
// Half of the time for which a caller waits by default.
constexpr uint64_t kLagMaxNs = 5 * kSecondNs;

}  // namespace

void Replayer::start() {
  worker_.start("caisson-apply", [this] { return step(); });
}

uint64_t Replayer::step() {
  if (!has_passed(resume_ns_)) return kRetryMinNs;
  wanted_ = {};
  Result<void> followed = follow();
  if (!followed && followed.error().code == Code::closed) {
    followed = shared_.open_log();
    if (followed) return kRetryMinNs;
  }
  if (followed) return 0;
  ++failures_;
  proposer_.hold_back();
  shared_.snapshots->note_apply_error(followed.error(), wanted_);
  return kRetryMinNs;
}

void Replayer::put_off() {
  resume_ns_ = deadline_in(pause_ns_);
  pause_ns_ = std::min(2 * pause_ns_, kRetryMaxNs);
}

bool Replayer::is_outdated() const {
  return shared_.spoilt || shared_.snapshots->covered() > reached_.applied.position;
}

// A state is as old as the latest look at the log whose end it has reached. A loaded one has no age
// yet, so a rolling restart waits for its replay.
void Replayer::note_lag() {
  const Position applied = reached_.applied.position;
  if (applied < goal_) return;
  goal_ = shared_.log().tail();
  const uint64_t due_ns = std::exchange(goal_due_ns_, deadline_in(kLagMaxNs));
  shared_.snapshots->set_behind_from(applied >= goal_ ? kNoDeadline : due_ns);
}

void Replayer::forget_state() {
  goal_ = {};
  goal_due_ns_ = 0;
  shared_.snapshots->set_behind_from(0);
  reached_.applied = {};
  GuardedMachine::Turn(shared_.machine).publish(reached_);
}

// ok: the machine needs another snapshot.
Result<void> Replayer::follow() {
  std::shared_ptr<const Listing> snapshot;
  if (is_outdated()) {
    forget_state();
    shared_.spoilt = false;
    snapshot = shared_.snapshots->usable();
  }
  const Token last = snapshot ? snapshot->token() : reached_.applied;
  const auto entries = shared_.log().subscribe(last.position + 1, {.name = "store", .seen = last});
  if (!entries) return unreadable(entries.error().code, last.position);
  Result<void> done = snapshot ? load(*snapshot) : Result<void>();
  snapshot.reset();  // or its files could never be deleted
  while (done && !is_outdated()) done = apply_some(**entries);
  return done;
}

Result<void> Replayer::load(const Listing& snapshot) {
  SnapshotDirectory& snapshots = *shared_.snapshots;
  const std::lock_guard files(shared_.machine.files_mutex());
  proposer_.skip_to(snapshot.position);
  const bool repeats = pause_ns_ != kRetryMinNs;
  if (!repeats)
    snapshots.note_apply_error(
        Error{Code::not_yet,
              "its application is loading a snapshot. Wait, or restart it if load() hangs"});
  Result<void> done = snapshots.check_out(snapshot);
  try {
    if (done) GuardedMachine::Turn(shared_.machine).machine().load(snapshots.loading_directory());
  } catch (...) {
    done = thrown_by("load()");
  }
  (void)remove_tree(snapshots.loading_directory());  // the next load reports a failure
  if (!done && !snapshots.damage()) put_off();
  if (!done) return done;
  if (!repeats) snapshots.note_apply_error(std::nullopt);
  reached_.applied = snapshot.token();
  saver_.note_snapshot(reached_.log_bytes);
  return {};
}

Result<void> Replayer::apply(StoreMachine& machine, const Entry& entry) try {
  auto answer = machine.apply(as_text(entry.payload), entry.token());
  reached_.log_bytes += entry.payload.size();
  if (entry.identity.client == proposer_.client())
    outcomes_.push_back({entry.identity.sequence, entry.token(), std::move(answer)});
  return {};
} catch (...) {
  failed_at_ = entry.position;
  put_off();
  return thrown_by(formatted("apply() of entry {}", entry.position));
}

// Waits for entries, and applies them for one turn.
Result<void> Replayer::apply_some(Subscription& entries) {
  note_lag();
  const Position before = reached_.applied.position;
  // Unlike next_wait(), this also ends for an entry of the engine, which a query may wait for.
  const bool awaited = shared_.log().wait_for(before + 1, kIdleLookNs) == Code::ok;
  const bool at_end = shared_.log().tail() == before;
  Entry entry;
  Code code = entries.next(entry);
  // The archive is fetching the entry.
  if (awaited && code == Code::not_yet && entries.passed() <= before)
    code = entries.next_wait(entry, kIdleLookNs);
  const auto is_failure = [&] {
    return code != Code::ok && code != Code::not_yet && code != Code::timed_out;
  };
  if (is_failure())
    return is_outdated() ? Result<void>() : unreadable(code, std::max(before, entries.passed()));
  // Until then, the subscription may not have compared the snapshot's last entry with the log.
  if (!at_end && entries.passed() <= before) return {};
  shared_.snapshots->set_confirmed(true);
  proposer_.refill();

  Result<void> done;
  {
    GuardedMachine::Turn turn(shared_.machine);
    const uint64_t end_ns = deadline_in(kTurnNs);
    for (uint64_t count = 1; code == Code::ok; code = entries.next(entry), ++count) {
      done = apply(turn.machine(), entry);
      // A quick command costs less than a look at the clock.
      if (!done ||
          ((count < kCommandsPerLook || count % kCommandsPerLook == 0) && monotonic_ns() >= end_ns))
        break;
    }
    reached_.log_bytes += (entries.seen().position - before) * kEntryOverheadBytes;
    reached_.applied = done ? entries.seen() : Token{};  // half of a command may be applied
    turn.publish(reached_);
  }
  proposer_.deliver(outcomes_, reached_.applied.position);
  saver_.note_progress(reached_.log_bytes);
  if (failures_ != 0 && done && !is_failure() && reached_.applied.position >= failed_at_) {
    failures_ = 0;
    pause_ns_ = kRetryMinNs;
    shared_.snapshots->note_apply_error(std::nullopt);
  }
  return done;
}

tl::unexpected<Error> Replayer::unreadable(Code code, Position passed) {
  const std::string& directory = shared_.snapshots->directory();
  if (code == Code::trimmed) {
    wanted_ = std::max(shared_.log().marks().trimmed, passed + 1);
    return fail(
        code,
        formatted(
            "the log is trimmed through position {}, and {} has no sound snapshot that reaches so "
            "far. This replica fetches one from a voter or standby. If none has one, make a "
            "learner a voter, or restore a backup",
            wanted_, directory));
  }
  if (code == Code::set_back) {
    // A log that was made anew repeats its terms, so a later comparison might pass.
    resume_ns_ = kNoDeadline;
    forget_state();
    shared_.snapshots->set_confirmed(false);
    return fail(
        code,
        formatted(
            "the state ends at position {} of another history than the log has: the log was set "
            "back, or its regions were made anew. Stop this replica, move {} away, and start it",
            passed, directory));
  }
  failed_at_ = std::max(failed_at_, code == Code::closed ? Position{} : passed + 1);
  if (code == Code::damaged && failures_ >= kUnreadableLooks) wanted_ = passed + 1;
  // An archive that is still fetching an entry, or has no room for it, answers `damaged`, too.
  return fail(
      code,
      formatted("its application cannot read entry {} ({}). Fix the other problems of this replica",
                passed + 1, code == Code::damaged ? "missing or corrupt" : name(code)));
}

}  // namespace caisson::recipes::store
