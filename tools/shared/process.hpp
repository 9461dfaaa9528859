// SPDX-License-Identifier: BSD-3-Clause
// Processes that this program starts, finds again and signals. A process is known by its id *and*
// its start time, so that this program never signals another process with the same id.
#pragma once

#include <signal.h>
#include <sys/types.h>

#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "caisson/types.hpp"

namespace caisson::tools {

struct ProcessId {
  pid_t pid = 0;
  uint64_t start_ticks = 0;  // since boot
  std::string boot_id;       // start times are comparable only within one boot
};

// Waits for SIGTERM or SIGINT, which `signals` blocks. with_parent: also for the end of the process
// that started this one. SIGHUP, if blocked, too, calls on_hangup. The signal that ends the wait
// stays pending, so that ending() shows it to others until the process is gone. True: it was
// SIGTERM.
bool await_end(const sigset_t& signals, bool with_parent,
               const std::function<void()>& on_hangup = nullptr);

// Blocks SIGTERM, SIGINT and SIGHUP for await_end(). Call it before other threads start.
sigset_t hold_back_signals();

// R running, S sleeping, T stopped by a signal, Z zombie …; '-': this process is gone.
char process_state(const ProcessId& process);
bool alive(const ProcessId& process);
inline bool stopped(const ProcessId& process) {
  const char state = process_state(process);
  return state == 'T' || state == 't';
}
// True if the process was asked to end, or is ending, and is not gone yet. A process that is
// stopped by a signal does not end before it continues.
bool ending(const ProcessId& process);
// Sends the signal through a pidfd, after checking that it still means this process. not_found: the
// process is gone.
// `sent_ns`: the time just before the signal, by CLOCK_MONOTONIC.
Result<void> send_signal(const ProcessId& process, int signal, uint64_t* sent_ns = nullptr);
// False: the process is still there after the given time.
bool wait_gone(const ProcessId& process, uint64_t timeout_ms);
// User and system time that the process has used, in seconds; 0 if it is gone.
double cpu_seconds(const ProcessId& process);

// The process that has this id now; nullopt if there is none.
std::optional<ProcessId> identify(pid_t pid);

Result<void> write_pid_file(const std::filesystem::path& path, const ProcessId& process);
// nullopt if there is no file, or its content is invalid.
std::optional<ProcessId> read_pid_file(const std::filesystem::path& path);

// While this object lives, the signals INT, HUP and TERM wait, so that they do not end the command
// in the middle of a step. Programs that the command starts get these signals at once.
class Undisturbed {
 public:
  Undisturbed();
  ~Undisturbed();
  Undisturbed(const Undisturbed&) = delete;
  Undisturbed& operator=(const Undisturbed&) = delete;

 private:
  sigset_t before_;
};

struct SpawnOptions {
  std::vector<std::string> arguments;  // [0] is the program's path
  std::filesystem::path error_file;    // standard error is appended to it; empty: inherited
  bool detached = true;    // a session of its own: survives this process and its terminal
  std::vector<int> cores;  // run on these cores only; empty: as this process
};
struct Spawned {
  ProcessId process;
  int output_fd = -1;  // standard output of the process; the caller closes it
};
Result<Spawned> spawn(const SpawnOptions& options);

// One line from fd. timed_out · closed: it ended first.
Result<std::string> read_line(int fd, uint64_t timeout_ms);

// The path of the running program.
Result<std::string> own_program();

}  // namespace caisson::tools
