// SPDX-License-Identifier: BSD-3-Clause
// A program in a process group of its own, which this process runs as a shell runs a job.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

#include "caisson/types.hpp"
#include "tools/owned_fd.hpp"
#include "tools/signal_queue.hpp"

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
  // of them, and waits for start(). It is killed if this process dies.
  static Result<Job> prepare(const std::vector<std::string>& words);
  Job(Job&& other) noexcept;
  ~Job();  // kills what is left of the group, and takes the terminal back

  pid_t group() const { return group_; }
  // Runs the program with one more environment variable. From now on `signals` also takes those of
  // job control.
  void start(const std::string& variable, const std::string& value, SignalQueue& signals);
  // Passes a signal of the queue on, or learns from it what the program has done.
  void take(Signal signal);
  void send(int number) const;

  // Of the program itself; 128 + N after signal N.
  const std::optional<int>& exit_code() const { return exit_code_; }
  bool is_gone();  // true once the whole group has ended
  // If Ctrl-C has ended the program, passes it on to the script that runs this process, and ends
  // this process by it, too.
  void pass_on_interrupt() const;

 private:
  Job(pid_t group, OwnedFd gate) : group_(group), gate_(std::move(gate)) {}
  void reap();
  void on_stop(int number);
  bool give_terminal();
  bool take_terminal();
  void resume();

  pid_t group_;
  OwnedFd gate_;
  OwnedFd terminal_;
  std::optional<int> exit_code_;
  bool gone_ = false;
  bool wants_terminal_ = false;
  std::optional<Signal> interrupt_;  // the last SIGINT that was passed on
  enum class CtrlC : uint8_t { none, reached_all, reached_job } ctrl_c_ = CtrlC::none;
};

}  // namespace caisson::tools
