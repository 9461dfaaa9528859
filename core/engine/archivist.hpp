// SPDX-License-Identifier: BSD-3-Clause
// The thread that runs the archive and the retention of one log (R53). It shares only atomic words
// with the poller, so no poller waits for the disk of an archive.
#pragma once

#include <deque>
#include <mutex>
#include <thread>

#include "base/files.hpp"
#include "base/time_histogram.hpp"
#include "caisson/options.hpp"
#include "core/archive/archive.hpp"
#include "core/replication/replica.hpp"
#include "core/threads/waiting.hpp"

namespace caisson::engine {

// Where the segments of this log end.
archive::Cuts cuts_of(const LogOptions& log);

class Archivist {
 public:
  struct Hooks {
    std::function<bool(ReplicaId to, std::string frame)> send;
    std::function<void(bool warning, const std::string& text)> say;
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
  replication::Past past() const { return past_.load(); }
  Position expired() const { return Position{expired_.load(std::memory_order_acquire)}; }

  // ---- [any thread] ----
  const archive::Catalog& catalog() const { return archive_->catalog(); }
  const FlushTimer& flushes() const { return *flushes_; }
  void on_frame(ReplicaId from, std::string frame);  // does not block
  void describe(monitoring::LogStatus& status) const;

 private:
  Result<void> lock_directory();
  void run(const log::LogState& state, const std::function<void()>& on_news);
  void take_frames(const log::LogState& state);
  void say_trim(Position dropped, uint64_t now_ns);
  void report();
  void ring();

  const LogOptions log_;
  const Hooks hooks_;
  const std::shared_ptr<FlushTimer> flushes_ = std::make_shared<FlushTimer>();
  std::optional<Descriptor> lock_;
  std::string weak_place_;                     // a warning
  std::unique_ptr<archive::Archive> archive_;  // for thread_, but for its catalog
  std::thread thread_;
  ParkingPlace place_;
  std::atomic<bool> rung_{false};
  std::atomic<bool> resting_{false};  // the thread does not look for entries by itself
  std::atomic<bool> stop_{false};
  std::atomic<uint64_t> dropped_{0};  // twice the position, and 1 if it is marked
  std::atomic<uint64_t> seen_{0};     // the commit mark before the thread's last turn
  std::atomic<uint64_t> hold_{0};
  std::atomic<replication::Past> past_{replication::Past::whole};
  std::atomic<uint64_t> turn_began_ns_{0};  // 0: the thread sleeps
  std::atomic<uint64_t> expired_{0};
  std::atomic<uint64_t> kept_bytes_{log_.retention_bytes};
  std::atomic<uint64_t> kept_ms_{log_.retention_age_ms};
  std::atomic<uint64_t> limits_told_{0};   // counts the changes of these two
  std::atomic<uint64_t> limits_taken_{0};  // and those that expired_ goes by
  Position said_trimmed_;                  // these two are for thread_
  uint64_t say_trim_ns_ = 0;
  mutable std::mutex mutex_;  // guards the rest
  std::deque<std::pair<ReplicaId, std::string>> arrived_;
  monitoring::ArchiveStatus status_;
  std::string refused_;
};

}  // namespace caisson::engine
