// SPDX-License-Identifier: BSD-3-Clause
// A program in a process group of its own, which this process runs as a shell runs a job. Its
// parent is the guard of lease_guard.hpp.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

#include "base/files.hpp"
#include "caisson/types.hpp"
#include "tools/recipes/signal_queue.hpp"

namespace caisson::tools {

// The exit codes of shells.
inline constexpr int kExitCannotRun = 126;
inline constexpr int kExitNoProgram = 127;
inline constexpr int kExitBySignal = 128;

// Looks for the program as execvp() does. not_found · denied.
Result<void> check_program(const std::string& name);

class Job {
 public:
  // Forks, so call it before this process has threads or connections. The child then inherits none
  // of them, and waits for start(). If this process dies, all processes of the job are killed.
  // SIGKILL follows each SIGTERM of the guard after `grace_ns`.
  static Result<Job> prepare(const std::vector<std::string>& words, uint64_t grace_ns);
  Job(Job&& other) noexcept;
  ~Job();  // kills the processes that are left, and takes the terminal back

  // Runs the program with one more environment variable. From now on `signals` also takes those of
  // job control.
  void start(const std::string& variable, const std::string& value, SignalQueue& signals);
  // Passes a signal of the queue on to the program's group.
  void take(Signal signal);
  // Sets the time of SIGTERM for all processes, by lease_clock_ns(). That signal is sent once.
  void terminate_at(uint64_t time_ns);
  // Readable if is_gone() has news to take. -1 after the end of the guard.
  int descriptor() const { return channel_.fd(); }

  // Of the program itself; 128 + N after signal N.
  const std::optional<int>& exit_code() const { return exit_code_; }
  bool is_gone();  // true once the program and all of its descendants have ended
  // As of the last is_gone(): the time of SIGTERM has come; the guard was killed.
  bool is_overdue() const { return overdue_; }
  bool is_unguarded() const { return unguarded_; }
  // If Ctrl-C has ended the program, passes it on to the script that runs this process, and ends
  // this process by it, too.
  void pass_on_interrupt() const;

 private:
  Job() = default;
  void send(int number) const;
  void take_reports();
  void on_change(int status);
  void on_stop(int number);
  bool give_terminal();
  bool take_terminal();
  void resume();

  pid_t guard_ = 0;
  pid_t group_ = 0;
  std::vector<pid_t> inherited_;  // descendants from before the exec() of this process
  Descriptor channel_;
  Descriptor gate_;
  Descriptor terminal_;
  std::optional<int> exit_code_;
  bool gone_ = true;
  bool overdue_ = false;
  bool unguarded_ = false;
  bool wants_terminal_ = false;
  std::optional<Signal> interrupt_;  // the last SIGINT that was passed on
  enum class CtrlC : uint8_t { none, reached_all, reached_job } ctrl_c_ = CtrlC::none;
};

}  // namespace caisson::tools
