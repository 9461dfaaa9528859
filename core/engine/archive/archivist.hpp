// SPDX-License-Identifier: BSD-3-Clause
// The task that runs the archive and the retention of one log (R53). It shares only atomic words
// with the poller, so no poller waits for the disk of an archive.
#pragma once

#include <deque>
#include <mutex>

#include "base/crew.hpp"
#include "base/time_histogram.hpp"
#include "caisson/options.hpp"
#include "core/archive/archive.hpp"
#include "core/engine/archive/archive_lock.hpp"
#include "core/replication/replica.hpp"

namespace caisson::engine {

// Where the segments of this log end.
archive::Cuts cuts_of(const LogOptions& log);
// The pauses between the scrubs of a log are so many times as long, because its node has many.
uint64_t stretch_of_scrubs(const EngineOptions& options);

class Archivist {
 public:
  struct Hooks {
    std::function<bool(ReplicaId to, std::string frame)> send;
    std::function<void(bool warning, const std::string& text)> say;
    Crew& crew;
  };

  // Null: the log has neither an archive nor retention. busy: another node uses the directory ·
  // wrong_cluster: it has segments of another log · wrong_version · denied · io.
  static Result<std::unique_ptr<Archivist>> open(const EngineOptions& options,
                                                 const LogOptions& log, Hooks hooks,
                                                 bool of_mirror = false);
  Archivist(const LogOptions& log, Hooks hooks) : log_(log), hooks_(std::move(hooks)) {}
  ~Archivist() { stop(); }
  Archivist(const Archivist&) = delete;
  Archivist& operator=(const Archivist&) = delete;

  const archive::Segments& found() const { return archive_->found(); }  // before start()
  // `on_news` is called when hold() or expired() have moved.
  Result<void> start(const log::LogState& state, std::function<void()> on_news);
  // No hook is called once it returns, and other nodes may use the directory.
  void stop();

  // ---- Poller ----
  void tell(archive::Dropped dropped, Position committed);
  Position hold() const { return Position{hold_.load(std::memory_order_acquire)}; }
  // Sets the limits of the retention. False: expired() does not go by them yet.
  bool retains(const log::RetentionLimits& limits);
  // Replaces the limits of this replica's configuration.
  void set_retention(const log::RetentionLimits& limits);
  replication::Past past() const { return past_.load(); }
  Position expired() const { return Position{expired_.load(std::memory_order_acquire)}; }

  // ---- [any thread] ----
  const archive::Catalog& catalog() const { return archive_->catalog(); }
  const FlushTimer& flushes() const { return *flushes_; }
  void on_frame(ReplicaId from, std::string frame);          // does not block
  void set_peers(ReplicaSet peers) { peers_.store(peers); }  // which it asks for missing entries
  // The limits that it goes by. At a leader, other voters may make them more generous than its own.
  log::RetentionLimits kept() const;
  void describe(monitoring::LogStatus& status) const;

 private:
  Result<void> lock_directory();
  uint64_t turn();  // returns the pause after it
  void take_frames(const log::LogState& state);
  void take_limits();
  void say_trim(Position dropped, uint64_t now_ns);
  void report();
  void ring() { task_.ring(); }

  const LogOptions log_;
  const Hooks hooks_;
  const std::shared_ptr<FlushTimer> flushes_ = std::make_shared<FlushTimer>();
  std::optional<ArchiveLock> lock_;
  std::string weak_place_;                     // a warning
  std::unique_ptr<archive::Archive> archive_;  // for the task, but for its catalog
  std::function<void()> on_news_;
  std::atomic<const log::LogState*> state_{nullptr};  // from start() on
  std::atomic<bool> resting_{false};  // the task does not look for entries by itself
  std::atomic<bool> stop_{false};
  std::atomic<uint64_t> dropped_{0};  // twice the position, and 1 if it is marked
  std::atomic<uint64_t> seen_{0};     // the commit mark before the last turn
  std::atomic<uint64_t> hold_{0};
  std::atomic<replication::Past> past_{replication::Past::whole};
  std::atomic<uint64_t> turn_began_ns_{0};  // 0: it is in no turn
  std::atomic<uint64_t> expired_{0};
  std::atomic<ReplicaSet> peers_{ReplicaSet{}};
  std::atomic<uint64_t> limits_told_{0};   // counts the changes of own_ and kept_
  std::atomic<uint64_t> limits_taken_{0};  // and those that expired_ goes by
  Position said_trimmed_;                  // these three are for the task
  uint64_t say_trim_ns_ = 0;
  uint64_t reported_ns_ = 0;
  mutable std::mutex mutex_;  // guards the rest
  std::deque<std::pair<ReplicaId, std::string>> arrived_;
  monitoring::ArchiveStatus status_;
  std::string refused_;
  log::RetentionLimits own_{log_.retention_bytes, log_.retention_age_ms};
  log::RetentionLimits kept_ =
      own_;  // only the poller writes it, and so reads it without the mutex
  Crew::Task task_{hooks_.crew, Crew::Kind::archive, [this](SocketEvents) { return turn(); }};
};

}  // namespace caisson::engine
