// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/reports/engine_housekeeper.hpp"

#include <spdlog/details/file_helper.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/spdlog.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>

#include "base/own_thread.hpp"
#include "base/text.hpp"
#include "core/engine/reports/patient_sink.hpp"
#include "core/engine/reports/queued_sink.hpp"

namespace caisson::engine {

namespace {
constexpr auto kHousekeepingPeriod = std::chrono::milliseconds(20);
// The period once nothing has happened for a while.
constexpr auto kQuietPeriod = std::chrono::milliseconds(100);
constexpr int kQuietTurns = 50;
// The period after so many turns with a watch on the files. A file that was deleted before the
// watch began has been recreated by then (DeletionGrace).
constexpr int kStillTurns = 8;
constexpr auto kWatchingPeriod = std::chrono::milliseconds(1000);
}  // namespace

// A log file that can be reopened under its name, for programs that rotate logs.
class Housekeeper::LogFile final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  explicit LogFile(const std::string& path)
      : path_(std::filesystem::absolute(path).string()), file_(open(path_)) {}

  // If it throws spdlog_ex, the old file stays in use.
  void reopen() {
    auto fresh = open(path_);
    const std::lock_guard lock(mutex_);
    file_ = std::move(fresh);
  }

 private:
  using File = spdlog::details::file_helper;
  static std::unique_ptr<File> open(const std::string& path) {
    auto file = std::make_unique<File>();
    file->open(path);
    return file;
  }
  void sink_it_(const spdlog::details::log_msg& message) override {
    spdlog::memory_buf_t text;
    formatter_->format(message, text);
    file_->write(text);
  }
  void flush_() override { file_->flush(); }

  const std::string path_;
  std::unique_ptr<File> file_;  // guarded by mutex_
};

Result<std::unique_ptr<Housekeeper>> Housekeeper::start(const EngineOptions& options,
                                                        const std::string& who) {
  std::unique_ptr<Housekeeper> keeper(new Housekeeper);
  try {
    spdlog::sink_ptr sink;
    if (options.log_file.empty()) {
      sink = std::make_shared<PatientSink>(STDERR_FILENO);
    } else {
      sink = keeper->file_ = std::make_shared<LogFile>(options.log_file);
    }
    if (options.log_level != "off") sink = std::make_shared<QueuedSink>(std::move(sink));
    keeper->logger_ = std::make_shared<spdlog::logger>(
        who.empty() ? formatted("replica {}", options.replica) : who, std::move(sink));
  } catch (const spdlog::spdlog_ex& error) {
    return fail(Code::denied,
                std::string(error.what()) + "; correct logging.file, or its directory's rights");
  }
  const auto level =
      spdlog::level::from_str(options.log_level == "error" ? "err" : options.log_level);
  if (level == spdlog::level::off && options.log_level != "off") {
    return fail(Code::invalid, "logging.level \"" + options.log_level +
                                   "\" is unknown: use trace, debug, info, warn, error or off");
  }
  keeper->logger_->set_level(level);
  keeper->thread_ = own_thread("caisson-house", [raw = keeper.get()] { raw->run(); });
  return keeper;
}

Housekeeper::~Housekeeper() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  wake_.notify_all();
  end_watch(std::unique_lock(watch_mutex_));
  if (thread_.joinable()) thread_.join();
}

void Housekeeper::watch(EventRing& ring) {
  const std::lock_guard lock(mutex_);
  rings_.push_back(&ring);
  // A poller must not wait. If the mutex is taken, this thread is awake, or is being woken.
  ring.wake_consumer = [this] { end_watch(std::unique_lock(watch_mutex_, std::try_to_lock)); };
}

void Housekeeper::set_chore(std::function<void()> chore, Paths paths) {
  const std::lock_guard lock(mutex_);
  chore_ = std::move(chore);
  paths_ = std::move(paths);
}

void Housekeeper::forget(const LogOptions& log) {
  const std::lock_guard lock(mutex_);
  look();
  said_.erase(&log);
}

void Housekeeper::say(bool warning, const std::string& text) {
  logger_->log(warning ? spdlog::level::warn : spdlog::level::info, text);
}

void Housekeeper::say_error(const std::string& text) { logger_->error(text); }

std::string stray_message(ReplicaId from) {
  return formatted(
      "a control message of replica {} names another sender, receiver or log; compare the "
      "configurations",
      from);
}

void Housekeeper::problem(const Error& error) {
  logger_->warn("{} ({})", error.message, caisson::name(error.code));
}

void Housekeeper::reopen_log() {
  end_watch(std::unique_lock(watch_mutex_));  // the chore may have something to renew, too
  if (file_ == nullptr) return;
  const auto queue = std::dynamic_pointer_cast<QueuedSink>(logger_->sinks().front());
  if (queue != nullptr && !queue->drain())
    return say(true, "the log file was not reopened, because it hung: send SIGHUP again");
  try {
    file_->reopen();
  } catch (const spdlog::spdlog_ex& error) {
    problem(
        {Code::io, std::string("the log file cannot be reopened, so the old one stays in use: ") +
                       error.what()});
  }
}

void Housekeeper::run() {
  std::unique_lock lock(mutex_);
  int quiet_turns = 0;
  int still_turns = 0;  // quiet ones in a row, in which the pollers slept and no file changed
  while (!stop_) {
    bool changed = false;
    if (watch_ != nullptr && pollers_sleep()) {
      lock.unlock();
      changed = watch_->sleep(still_turns < kStillTurns ? kQuietPeriod : kWatchingPeriod);
      lock.lock();
    } else {
      wake_.wait_for(lock, quiet_turns < kQuietTurns ? kHousekeepingPeriod : kQuietPeriod);
    }
    quiet_turns = look() ? 0 : std::min(quiet_turns + 1, kQuietTurns);
    const bool still = !changed && quiet_turns == kQuietTurns && pollers_sleep();
    // A watch begins before the chore, so that no change falls between the two. It is closed after
    // the chore, because that may take milliseconds.
    std::unique_ptr<FileWatch> ended;
    if (still != (still_turns != 0))
      ended = swap_watch(still ? FileWatch::open(paths_()) : nullptr);
    still_turns = still ? std::min(still_turns + 1, kStillTurns) : 0;
    if (chore_ != nullptr) chore_();
  }
}

// With mutex_ held.
bool Housekeeper::pollers_sleep() const {
  return !rings_.empty() && std::ranges::all_of(rings_, [](const EventRing* ring) {
    return ring->producer_sleeps.load();
  });
}

std::unique_ptr<FileWatch> Housekeeper::swap_watch(std::unique_ptr<FileWatch> watch) {
  const std::lock_guard lock(watch_mutex_);
  watch_.swap(watch);
  return watch;
}

void Housekeeper::end_watch(const std::unique_lock<std::mutex>& watch_lock) {
  if (watch_lock && watch_ != nullptr) watch_->wake();
}

// With mutex_ held.
bool Housekeeper::look() {
  bool news = false;
  for (EventRing* const ring : rings_) {
    Event event;
    while (ring->take(event)) {
      tell(event);
      news = true;
    }
    if (const uint64_t dropped = ring->take_dropped(); dropped != 0) {
      logger_->warn("{} events of a poller were not recorded, because they came too fast", dropped);
    }
  }
  return news;
}

// A new term or leader is news, and so is a role that a replica seldom has. The rest is for
// debugging.
void Housekeeper::tell_role(const Event& event) {
  auto level = spdlog::level::info;
  const bool seeks = event.role == replication::Role::follower ||
                     event.role == replication::Role::asking ||
                     event.role == replication::Role::sealing;
  const auto [said, first] = said_.try_emplace(event.log);
  const Said now{event.term, event.replica};
  if (std::exchange(said->second, now) == now && !first && seeks) level = spdlog::level::debug;
  logger_->log(level, "log {}: now {} (term {}, committed {}, evidence {})", event.log->name,
               replication::name(event.role), event.term.value, event.committed.value,
               control::name(event.evidence));
}

void Housekeeper::tell_stranger(const Event& event) {
  const std::string whose =
      event.log != nullptr ? "log " + event.log->name : std::string("heartbeats");
  const char* const cure =
      event.code == Code::invalid || event.code == Code::not_found
          ? "compare the configurations (node.fabric, ring_bytes) and the versions"
          : "check the adapter and its network; the node tries again";
  logger_->warn("{}: replica {} cannot be reached by this node's fabric ({}): {}", whose,
                event.replica.value, caisson::name(event.code), cure);
}

void Housekeeper::tell(const Event& event) {
  const std::string log = event.log != nullptr ? event.log->name : "";
  switch (event.kind) {
    case Event::Kind::role: return tell_role(event);
    case Event::Kind::leader:
      if (event.replica.value == 0) {
        return logger_->info("log {}: no leader is known (term {})", log, event.term.value);
      }
      return logger_->info("log {}: replica {} leads in term {}", log, event.replica.value,
                           event.term.value);
    case Event::Kind::repair:
      return logger_->warn(
          "log {}: orphans were moved to the salvage area (term {}): look at them with caisson "
          "salvage list, then resubmit or discard them",
          log, event.term.value);
    case Event::Kind::fault:
      return logger_->error(
          "log {}: persisted entries are corrupt after position {}; they are being repaired", log,
          event.committed.value);
    case Event::Kind::corrupt:
      return logger_->error(
          "log {}: {} entries have become corrupt since the start. They are repaired from a sound "
          "copy. Look after the memory, or the disk",
          log, event.at);
    case Event::Kind::repaired:
      return logger_->warn("log {}: {} corrupt entries are repaired", log, event.at);
    case Event::Kind::suspect:
      return logger_->warn("replica {} is suspected: {}", event.replica.value,
                           control::name(event.evidence));
    case Event::Kind::recovered:
      return logger_->info("replica {} is no longer suspected", event.replica.value);
    case Event::Kind::stalled:
      return logger_->error(
          "log {}: this replica gives up the lead, because no follower takes its entries. Check "
          "its network for large packets (MTU), and the disks of the others",
          log);
    case Event::Kind::format_level:
      return logger_->info("log {}: the format level has risen to {}, and never falls", log,
                           event.at);
    case Event::Kind::stranger: return tell_stranger(event);
    case Event::Kind::stray: return problem({Code::wrong_cluster, stray_message(event.replica)});
  }
}

}  // namespace caisson::engine
