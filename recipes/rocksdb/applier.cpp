// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/applier.hpp"

#include <pthread.h>

#include <algorithm>
#include <bit>
#include <chrono>
#include <thread>

#include "base/text.hpp"

namespace caisson::recipes::rocks {

namespace {

using Clock = std::chrono::steady_clock;

// A checkpoint follows after an eighth of the ring, so that most of the ring is free when a voter
// fails and trims stop.
constexpr uint64_t kCheckpointsPerRing = 8;
// Each attempt to trim wakes the poller, and takes a core from RocksDB.
constexpr uint64_t kTrimsPerCheckpoint = 4;
constexpr std::chrono::milliseconds kHandOverPause{10};
constexpr uint64_t kEntryOverheadBytes = 2 * kCacheLineBytes;  // header and padding, at most
constexpr auto kCheckpointAfter = std::chrono::milliseconds(100);
// Each trim appends an entry of the engine. A checkpoint for each such entry would keep an idle
// cluster busy for ever.
constexpr uint64_t kUnsavedOwnEntriesMax = 64;
// Under load the thread naps and then takes many entries, so that it leaves the cores to RocksDB.
constexpr auto kNap = std::chrono::milliseconds(1);
constexpr uint64_t kIdleWaitNs = 20'000'000;
constexpr auto kRetryAfter = std::chrono::milliseconds(100);
// A leader gives up the lead after so many failures in a row, which take about 3 s, and again after
// twice as many. The lead therefore comes to rest if every replica fails.
constexpr uint64_t kFailuresAsLeader = 32;
constexpr uint64_t kHandOverNs = 1'000'000'000;

}  // namespace

tl::unexpected<Error> checkpoint_too_old(const CheckpointStore& store, const Log& log) {
  return fail(
      Code::amnesia,
      formatted("log '{}' is trimmed through position {}, but the checkpoint in {} ends at {}. "
                "Either the path is wrong, or the directory was lost. This replica fetches the "
                "files of another voter. If none has them, restore a backup",
                log.name(), log.marks().trimmed, store.directory(), store.checkpoint()->position));
}

tl::unexpected<Error> checkpoint_of_another_history(const CheckpointStore& store, const Log& log) {
  return fail(
      Code::set_back,
      formatted("the checkpoint in {} ends at position {} of another history than log '{}' has: "
                "the log was set back, or its regions were made anew. If other replicas have the "
                "database: {}. Otherwise save it with `caisson rocksdb export`, and import it into "
                "a new cluster (RocksOpenOptions::import_from)",
                store.directory(), store.checkpoint()->position, log.name(), kRejoinAdvice));
}

void give_up_the_lead(Log& log) {
  const ReplicaId self = log.leadership().leader;
  const ReplicaSet others = log.members().voters - just(self);
  // Just after an election, no other voter may be up to date yet.
  const auto end = Clock::now() + std::chrono::nanoseconds(kHandOverNs);
  while (!others.empty() && log.leadership().is_self && Clock::now() < end) {
    for (uint8_t step = 1; step <= kReplicaIdMax && log.leadership().is_self; ++step) {
      const ReplicaId next{static_cast<uint8_t>((self.value + step) % (kReplicaIdMax + 1))};
      if (others.has(next) && log.hand_over(next, kHandOverNs) == Code::ok) return;
    }
    std::this_thread::sleep_for(kHandOverPause);
  }
}

Applier::Applier(Log& log, CheckpointStore& store, uint64_t ring_bytes)
    : log_(log),
      store_(store),
      unsaved_bytes_max_(ring_bytes / kCheckpointsPerRing),
      thread_([this] { run(); }) {}

Applier::~Applier() {
  {
    const std::lock_guard guard(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  thread_.join();
}

Result<void> Applier::await_checkpoint(Position position) {
  std::unique_lock guard(mutex_);
  wanted_ = position.value;
  for (const uint64_t errors = errors_;
       !store_.confirmed() || store_.checkpoint()->position < position;) {
    if (errors_ != errors && error_) return tl::unexpected(*error_);
    changed_.wait(guard);
  }
  return {};
}

std::optional<Error> Applier::error() const {
  const std::lock_guard guard(mutex_);
  return error_;
}

void Applier::report(std::optional<Error> error) {
  const bool lost = error && error->code == Code::amnesia;
  store_.note_apply_error(error, lost ? log_.marks().trimmed : Position{});
  const std::lock_guard guard(mutex_);
  if (error) ++errors_;
  failures_in_a_row_ = error ? failures_in_a_row_ + 1 : 0;
  error_ = std::move(error);
  changed_.notify_all();
}

void Applier::run() {
  pthread_setname_np(pthread_self(), "caisson-rocksdb");
  while (!stopping_) {
    const auto followed = follow();
    if (followed) continue;
    report(followed.error());
    if (failures_in_a_row_ >= kFailuresAsLeader && std::has_single_bit(failures_in_a_row_)) {
      give_up_the_lead(log_);
    }
    std::unique_lock guard(mutex_);
    changed_.wait_for(guard, kRetryAfter, [&] { return stopping_.load(); });
  }
}

Error Applier::explain(Code code, Position passed) const {
  if (code == Code::trimmed) return checkpoint_too_old(store_, log_).value();
  if (code == Code::set_back) return checkpoint_of_another_history(store_, log_).value();
  return {
      code,
      formatted("log '{}' cannot be read after position {} ({}). See the status of this replica",
                log_.name(), passed, name(code))};
}

// A checkpoint of version 1 has no term to compare. The log must at least have created its files,
// as far as it still holds these entries.
Result<void> Applier::expect_files_of_this_log() const {
  const auto checkpoint = store_.checkpoint();
  if (checkpoint->term != Term{}) return {};
  std::vector<std::byte> entry;
  for (const auto& [id, file] : checkpoint->files) {
    const Code code = log_.read(id, entry);
    if (code == Code::trimmed) continue;
    if (code != Code::ok && code != Code::not_found) return tl::unexpected(explain(code, id));
    const auto record = decode_record(code == Code::ok ? as_text(entry) : std::string_view());
    if (!record || record->kind != Kind::create) return checkpoint_of_another_history(store_, log_);
  }
  return {};
}

// The subscription has found the last entry of the checkpoint in the log.
void Applier::confirm() {
  const std::lock_guard guard(mutex_);
  store_.set_confirmed(true);
  changed_.notify_all();
}

// Follows the log from the checkpoint on. ok: the thread stops, or a transfer has replaced the
// checkpoint.
Result<void> Applier::follow() {
  Token saved = store_.rewind();
  auto entries = log_.subscribe(saved.position + 1, {.name = "RocksDB checkpoint", .seen = saved});
  if (!entries) return tl::unexpected(explain(entries.error().code, saved.position));
  uint64_t unsaved_bytes = 0;
  uint64_t untrimmed_bytes = 0;  // since the last attempt
  auto saved_at = Clock::now();
  // The last round saves what is left, so that a replica that was closed has every entry on disk.
  for (bool last = false; !last && store_.checkpoint()->position == saved.position;) {
    last = stopping_;
    const bool comparable = log_.tail() >= saved.position;
    const auto applied_bytes = apply_some(**entries, /*waits=*/unsaved_bytes == 0 && !last);
    // Another history also explains entries that do not fit the files.
    if (!store_.confirmed() && log_.tail() >= saved.position) {
      if (auto ours = expect_files_of_this_log(); !ours) return ours;
    }
    if (!applied_bytes) return tl::unexpected(applied_bytes.error());
    unsaved_bytes += *applied_bytes;
    if (!comparable) continue;
    if (!store_.confirmed()) confirm();
    const Token passed = (*entries)->seen();
    const Position wanted{wanted_};
    const bool worth_saving = unsaved_bytes != 0 || saved.term == Term{} ||
                              passed.position > saved.position + kUnsavedOwnEntriesMax;
    if (unsaved_bytes >= unsaved_bytes_max_ ||
        (saved.position < wanted && wanted <= passed.position) ||
        (worth_saving && (last || Clock::now() - saved_at >= kCheckpointAfter))) {
      if (auto done = store_.save(passed); !done) return done;
      saved = passed;
      saved_at = Clock::now();
      unsaved_bytes = 0;
      report(std::nullopt);
    } else if (!worth_saving && failures_in_a_row_ != 0) {
      report(std::nullopt);  // A transfer may have left nothing to save.
    }
    untrimmed_bytes += *applied_bytes;
    if (*applied_bytes == 0 || untrimmed_bytes >= unsaved_bytes_max_ / kTrimsPerCheckpoint ||
        unsaved_bytes == 0) {
      untrimmed_bytes = 0;
      release_room(saved.position);
    }
    if (*applied_bytes < unsaved_bytes_max_) std::this_thread::sleep_for(kNap);
  }
  if (!stopping_) report(std::nullopt);
  return {};
}

// Returns the room in the ring that the applied entries take.
Result<uint64_t> Applier::apply_some(Subscription& entries, bool waits) {
  uint64_t bytes = 0;
  for (Entry entry; bytes < unsaved_bytes_max_;) {
    const Code code =
        waits && bytes == 0 ? entries.next_wait(entry, kIdleWaitNs) : entries.next(entry);
    if (code == Code::not_yet || code == Code::timed_out) break;
    if (code != Code::ok) return tl::unexpected(explain(code, entries.passed()));
    if (auto applied = store_.apply(entry); !applied) return tl::unexpected(applied.error());
    bytes += entry.payload.size() + kEntryOverheadBytes;
  }
  return bytes;
}

// The engine trims only what every voter has marked as applied. A refused call is repeated in the
// next round.
void Applier::release_room(Position saved) {
  const Marks marks = log_.marks();
  if (marks.applied < saved) (void)log_.mark_applied(saved);
  if (marks.trimmed >= saved || !log_.leadership().is_self) return;
  // `caisson node` may have run on these regions, and has then marked every entry as applied.
  const Position through = std::min(log_.trimmable(), saved);
  if (through > marks.trimmed) (void)log_.trim(through);
}

}  // namespace caisson::recipes::rocks
