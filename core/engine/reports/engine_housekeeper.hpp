// SPDX-License-Identifier: BSD-3-Clause
// Writes log lines about what pollers and links report. No other thread of an engine writes them.
#pragma once

#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "caisson/options.hpp"
#include "core/engine/files/file_watch.hpp"
#include "core/engine/reports/engine_events.hpp"

namespace spdlog {
class logger;
}

namespace caisson::engine {

// The text for a control message that is well formed, but not meant for this node.
std::string stray_message(ReplicaId from);

class Housekeeper {
 public:
  // denied, not_found, io: the log file; invalid: the log level. `who` begins each line; empty: the
  // replica.
  static Result<std::unique_ptr<Housekeeper>> start(const EngineOptions& options,
                                                    const std::string& who = "");
  ~Housekeeper();  // stops, after a last look
  Housekeeper(const Housekeeper&) = delete;
  Housekeeper& operator=(const Housekeeper&) = delete;

  // A ring is watched until the end, and must outlive the housekeeper.
  void watch(EventRing& ring);

  // Runs `chore` after each look at the rings. While all pollers sleep deeply, there is a look only
  // once a second, and when a file at or in one of `paths` changes.
  using Paths = std::function<std::vector<std::string>()>;
  void set_chore(std::function<void()> chore, Paths paths);

  // Any thread but a poller's.
  void say(bool warning, const std::string& text);
  void say_error(const std::string& text);
  void problem(const Error& error);
  // Reports the last events of a closed log, so that `log` may be freed.
  void forget(const LogOptions& log);

  // Reopens the log file under its name, because the old one may have been moved away.
  void reopen_log();

 private:
  class LogFile;
  Housekeeper() = default;
  void run();
  bool pollers_sleep() const;
  std::unique_ptr<FileWatch> swap_watch(std::unique_ptr<FileWatch> watch);
  void end_watch(const std::unique_lock<std::mutex>& watch_lock);
  bool look();  // true if there was an event
  void tell(const Event& event);
  void tell_role(const Event& event);
  void tell_stranger(const Event& event);

  // The last report on each log. A replica that seeks a quorum in vain changes its role again and
  // again, which is not worth a line each time.
  struct Said {
    Term term;
    ReplicaId leader;
    bool operator==(const Said&) const = default;
  };

  std::map<const LogOptions*, Said> said_;  // guarded by mutex_
  std::shared_ptr<LogFile> file_;           // null: standard error
  std::shared_ptr<spdlog::logger> logger_;
  std::mutex mutex_;
  std::condition_variable wake_;
  std::vector<EventRing*> rings_;                            // guarded by mutex_
  std::function<void()> chore_;                              // guarded by mutex_
  bool stop_ = false;                                        // guarded by mutex_
  Paths paths_ = [] { return std::vector<std::string>(); };  // guarded by mutex_
  std::mutex watch_mutex_;            // guards changes of watch_, and its use by other threads
  std::unique_ptr<FileWatch> watch_;  // not null: thread_ sleeps until a file changes
  std::thread thread_;
};

}  // namespace caisson::engine
