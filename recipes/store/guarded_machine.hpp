// SPDX-License-Identifier: BSD-3-Clause
// The application's machine, with the position that it has reached. Threads get their turns at it
// in the order of their arrival, so neither commands nor queries starve.
#pragma once

#include <atomic>
#include <condition_variable>
#include <list>
#include <mutex>

#include "caisson/recipes/store.hpp"

namespace caisson::recipes::store {

// While this object exists, its thread runs code of the application for the Store `owner`.
class InApplication {
 public:
  explicit InApplication(const void* owner) : before_(std::exchange(current(), owner)) {}
  ~InApplication() { current() = before_; }
  InApplication(const InApplication&) = delete;
  InApplication& operator=(const InApplication&) = delete;
  static bool of(const void* owner) { return current() == owner; }

 private:
  static const void*& current();
  const void* const before_;
};

// Describes the exception that is being handled. `call` names what has thrown it.
tl::unexpected<Error> thrown_by(const std::string& call);

class GuardedMachine {
 public:
  struct Progress {
    Token applied;           // position 0: the state must not be read or saved
    uint64_t log_bytes = 0;  // that were applied in this process, roughly
  };

  class Turn {
   public:
    // Waits for the machine, and until it has applied `at_least`. Without a position, even a close
    // does not end the wait.
    explicit Turn(GuardedMachine& of, Position at_least = {}, uint64_t deadline_ns = kNoDeadline);
    ~Turn();
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;

    Code code() const { return code_; }  // timed_out, closed: this is no turn
    StoreMachine& machine() const { return of_.machine_; }
    void publish(const Progress& progress);

   private:
    GuardedMachine& of_;
    const Position at_least_;
    const InApplication inside_{&of_};
    Code code_ = Code::ok;
  };

  explicit GuardedMachine(StoreMachine& machine) : machine_(machine) {}

  Progress progress() const;
  bool hangs() const;  // the present turn has lasted for seconds
  // Held through a whole save and a whole load, and taken before a turn.
  std::mutex& files_mutex() { return files_mutex_; }
  void close();
  bool closed() const { return closed_; }

 private:
  StoreMachine& machine_;
  std::mutex files_mutex_;

  mutable std::mutex mutex_;  // guards the rest
  std::condition_variable changed_;
  std::list<const Turn*> waiting_;
  Progress progress_;
  bool taken_ = false;
  uint64_t taken_ns_ = 0;
  std::atomic<bool> closed_{false};
};

}  // namespace caisson::recipes::store
