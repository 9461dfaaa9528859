// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/archive/archivist.hpp"

#include <unistd.h>

#include <algorithm>

#include "base/chance.hpp"
#include "base/text.hpp"
#include "core/config/config.hpp"
#include "core/engine/archive/archive_place.hpp"
#include "core/engine/files/log_backend.hpp"
#include "core/threads/clock.hpp"

namespace caisson::engine {

namespace {

constexpr uint64_t kMsNs = 1'000'000;
// Entries gather for so long before they are copied, unless there are many.
constexpr uint64_t kGatherNs = 10 * kMsNs;
constexpr uint64_t kRestMaxNs = 60'000 * kMsNs;
constexpr uint64_t kManyBytes = 256 * config::kKiB;
constexpr uint64_t kReportEveryNs = 50 * kMsNs;
constexpr uint64_t kArchiveHangsAfterNs = 3'000 * kMsNs;
constexpr uint64_t kSayTrimEveryNs = 600'000 * kMsNs;
// More are dropped, as on a lossy link, because every question is asked again.
constexpr size_t kFramesMax = 64;
// Retention drops whole segments, so it keeps about one of these parts more than its limit.
constexpr uint64_t kPartsOfRetention = 8;

constexpr char kRefused[] =
    "its retention trims nothing, because the log belongs to a recipe or to RocksDB, whose only "
    "snapshot might be dropped, and which refuses to work there: remove retention_bytes and "
    "retention_age from the configuration, or set them to none (caisson log set)";

}  // namespace

archive::Cuts cuts_of(const LogOptions& log) {
  archive::Cuts cuts{.bytes = log.archive.empty() ? log.ring_bytes / kPartsOfRetention
                                                  : log.archive_segment_bytes};
  if (log.retention_bytes != 0)
    cuts.bytes = std::min(cuts.bytes, log.retention_bytes / kPartsOfRetention);
  if (log.retention_age_ms != 0) cuts.age_ns = log.retention_age_ms * kMsNs / kPartsOfRetention;
  return cuts;
}

uint64_t stretch_of_scrubs(const EngineOptions& options) {
  return std::clamp<uint64_t>(options.logs.size() / 8, 1, 12);
}

Result<std::unique_ptr<Archivist>> Archivist::open(const EngineOptions& options,
                                                   const LogOptions& log, Hooks hooks,
                                                   bool of_mirror) {
  archive::ArchiveOptions wanted;
  wanted.retention = {log.retention_bytes, log.retention_age_ms * kMsNs, of_mirror};
  if (log.archive.empty() && !wanted.retention.any()) return nullptr;
  wanted.log = {options.cluster, log.id};
  wanted.name = log.name;
  wanted.cuts = cuts_of(log);
  wanted.mending = {options.replica, others_of(options), log.catch_up_bytes_per_s};
  wanted.mending.answer_within_ns += 10 * options.round_trip_us * 1000;
  wanted.scrub_bytes_per_s = log.scrub_bytes_per_s;
  wanted.look_ns *= stretch_of_scrubs(options);
  wanted.seed = random_word();
  auto made = std::make_unique<Archivist>(log, std::move(hooks));
  Archivist* const self = made.get();
  self->set_peers(wanted.mending.peers);
  auto opened = self->lock_directory().and_then([&] {
    return archive::Archive::open(
        wanted,
        log.archive.empty() ? archive::no_folder()
                            : archive::folder_at(log.archive, self->flushes_),
        {self->hooks_.send,
         [self](const std::string& text) {
           self->hooks_.say(true, formatted("log {}: {}", self->log_.name, text));
         },
         [self] { self->ring(); }},
        threads::FastClock::instance().now_ns());
  });
  if (!opened) {
    return fail(opened.error().code,
                formatted("the archive of log '{}': {}", log.name, opened.error().message));
  }
  made->archive_ = std::move(*opened);
  if (const auto lasts = expect_archive_to_last(options, log); !lasts && !of_mirror)
    made->weak_place_ = lasts.error().message;
  made->report();
  return made;
}

Result<void> Archivist::lock_directory() {
  return log_.archive.empty() ? Result<void>() : lock_.emplace().take(log_.archive);
}

Result<void> Archivist::start(const log::LogState& state, std::function<void()> on_news) {
  tell({state.time_marks().trimmed().value_or(state.trimmed()), false}, state.committed());
  on_news_ = std::move(on_news);
  state_.store(&state);
  return hooks_.crew.start().map([this] { ring(); });
}

void Archivist::stop() {
  stop_.store(true);
  task_.stop();
  lock_.reset();
}

void Archivist::tell(archive::Dropped dropped, Position committed) {
  const uint64_t word = 2 * dropped.through.value + (dropped.marked ? 1 : 0);
  const bool moved = dropped_.exchange(word) != word;
  if (resting_.load() && (moved || committed.value != seen_.load()) && resting_.exchange(false))
    ring();
}

bool Archivist::retains(const log::RetentionLimits& limits) {
  if (limits == kept_) return limits_taken_.load() == limits_told_.load();
  {
    const std::lock_guard lock(mutex_);
    kept_ = limits;
  }
  ++limits_told_;
  ring();
  return false;
}

void Archivist::set_retention(const log::RetentionLimits& limits) {
  {
    const std::lock_guard lock(mutex_);
    own_ = kept_ = limits;
  }
  ++limits_told_;
  ring();
}

log::RetentionLimits Archivist::kept() const {
  const std::lock_guard lock(mutex_);
  return kept_;
}

void Archivist::take_limits() {
  LogOptions now = log_;
  const std::lock_guard lock(mutex_);
  now.retention_bytes = own_.bytes;
  now.retention_age_ms = own_.age_ms;
  archive_->reconfigure(own_.bytes, own_.age_ms * kMsNs, cuts_of(now));
  archive_->retain(kept_.bytes, std::min(kept_.age_ms, UINT64_MAX / kMsNs) * kMsNs);
}

void Archivist::on_frame(ReplicaId from, std::string frame) {
  {
    const std::lock_guard lock(mutex_);
    if (arrived_.size() < kFramesMax) arrived_.emplace_back(from, std::move(frame));
  }
  ring();
}

void Archivist::take_frames(const log::LogState& state) {
  std::unique_lock lock(mutex_);
  const auto arrived = std::exchange(arrived_, {});
  lock.unlock();
  for (const auto& [from, frame] : arrived) {
    if (const auto piece = archive::decode_piece(frame))
      archive_->take(from, *piece, state, threads::FastClock::instance().now_ns());
  }
}

uint64_t Archivist::turn() {
  if (state_.load() == nullptr) return Crew::kUntilRung;
  const log::LogState& state = *state_.load();
  const threads::FastClock& clock = threads::FastClock::instance();
  resting_.store(false);
  turn_began_ns_.store(clock.now_ns());
  take_frames(state);
  const uint64_t committed = state.committed().value;
  const bool appends = seen_.exchange(committed) != committed;
  const uint64_t dropped = dropped_.load();
  say_trim(Position{dropped / 2}, clock.now_ns());
  const uint64_t limits = limits_told_.load();
  if (limits != limits_taken_.load()) take_limits();
  archive_->set_peers(peers_.load());
  const auto turn =
      archive_->poll(state, {Position{dropped / 2}, dropped % 2 != 0}, clock.now_ns());
  const uint64_t hold = archive_->hold().value;
  const uint64_t expired = archive_->expiry().through.value;
  using replication::Past;
  const Past past_before = past_.exchange(archive_->awaited()                ? Past::awaited
                                          : archive_->missing_entries() != 0 ? Past::lacking
                                                                             : Past::whole);
  const bool held = hold_.exchange(hold) != hold;
  if (expired_.exchange(expired) != expired || held || past_before != past()) on_news_();
  if (limits_taken_.exchange(limits) != limits) on_news_();

  const uint64_t now_ns = clock.now_ns();
  const bool rests = !appends && turn.copied_bytes == 0;
  const bool fetches =
      past_before != Past::whole && past() != Past::whole;  // a turn for each piece
  if ((rests && !fetches && turn.due_ns > now_ns + kGatherNs) ||
      now_ns - reported_ns_ >= kReportEveryNs) {
    reported_ns_ = now_ns;
    report();
  }
  turn_began_ns_.store(0);
  if (turn.copied_bytes >= std::min(kManyBytes, log_.ring_bytes / 16) || turn.due_ns <= now_ns)
    return 0;
  resting_.store(rests);
  // The poller tells each change only once.
  if (dropped_.load() != dropped) return 0;
  const bool looks = !rests || state.committed().value != committed;
  return std::min(turn.due_ns - now_ns, looks ? kGatherNs : kRestMaxNs);
}

void Archivist::say_trim(Position dropped, uint64_t now_ns) {
  const bool moved = std::exchange(said_trimmed_, dropped) < dropped;
  if (!moved || dropped > expired() || now_ns < say_trim_ns_) return;
  say_trim_ns_ = now_ns + kSayTrimEveryNs;
  hooks_.say(false, formatted("log {}: its retention has trimmed through {}", log_.name, dropped));
}

void Archivist::report() {
  monitoring::ArchiveStatus status = archive_->status(log_.ring_bytes);
  if (status.warning.empty()) status.warning = weak_place_;
  // The archive makes its directory anew if that was deleted.
  if (lock_ && !lock_->held() && ::access(log_.archive.c_str(), F_OK) == 0) {
    if (const auto locked = lock_directory(); !locked) status.warning = locked.error().message;
  }
  std::string refused = archive_->expiry().refused ? kRefused : "";
  const std::lock_guard lock(mutex_);
  status_ = std::move(status);
  refused_ = std::move(refused);
}

void Archivist::describe(monitoring::LogStatus& status) const {
  const auto limit = [](uint64_t value) {
    return value != 0 ? std::optional(value) : std::nullopt;
  };
  const std::lock_guard lock(mutex_);
  if (!log_.archive.empty()) {
    status.archive = status_;
    // The ring may have got a new base since the last report.
    const Position known = std::max(status_.through, status.marks.trimmed);
    const Position ring = std::max(known, status.ring_trimmed.value_or(known));
    if (hold() < ring || past() != replication::Past::whole)
      status.archive->missing_entries += ring - known;
    const uint64_t began_ns = turn_began_ns_.load();
    if (began_ns != 0 && !stop_.load() &&
        threads::FastClock::instance().now_ns() >= began_ns + kArchiveHangsAfterNs)
      status.archive->fault =
          "its archive takes no entries: the disk of " + log_.archive + " hangs; look after it";
  }
  if (own_ == log::RetentionLimits{}) return;
  const bool refused = refuses_retention(owner_named(status.owner));
  status.retention = {limit(own_.bytes), limit(own_.age_ms), refused ? kRefused : refused_};
}

}  // namespace caisson::engine
