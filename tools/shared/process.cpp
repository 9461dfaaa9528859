// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/process.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <spawn.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <sstream>
#include <thread>

#include "base/clock.hpp"
#include "base/files.hpp"
#include "base/text.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/kept_file.hpp"
#include "tools/shared/spawn_in.hpp"

namespace caisson::tools {

namespace {

using Clock = std::chrono::steady_clock;

constexpr int kParentLookMs = 1'000;
// PF_EXITING in the kernel's flags of a process, field 9 of its stat.
constexpr uint64_t kExiting = 0x4;

// The bit of a signal in the masks of /proc/<pid>/status.
constexpr uint64_t bit_of(int signal) { return uint64_t{1} << (signal - 1); }

constexpr std::array kEndings = {SIGINT, SIGHUP, SIGTERM};

struct Stat {
  char state = '-';
  uint64_t flags = 0;
  uint64_t user_ticks = 0;
  uint64_t system_ticks = 0;
  uint64_t start_ticks = 0;
};

// The fields of /proc/<pid>/stat after the command's name, which may contain any character.
std::optional<Stat> read_stat(pid_t pid) {
  const auto text = read_text(formatted("/proc/{}/stat", pid));
  if (!text) return std::nullopt;
  const size_t behind = text->rfind(')');
  if (behind == std::string::npos) return std::nullopt;
  std::istringstream fields(text->substr(behind + 1));
  Stat stat;
  fields >> stat.state;
  std::string skipped;
  for (int field = 4; field <= 8; ++field) fields >> skipped;
  fields >> stat.flags;
  for (int field = 10; field <= 13; ++field) fields >> skipped;
  fields >> stat.user_ticks >> stat.system_ticks;
  for (int field = 16; field <= 21; ++field) fields >> skipped;
  fields >> stat.start_ticks;
  if (!fields) return std::nullopt;
  return stat;
}

std::string boot_id() {
  const auto text = read_text("/proc/sys/kernel/random/boot_id");
  return text ? text->substr(0, text->find('\n')) : "unknown";
}

std::optional<Stat> stat_of(const ProcessId& process) {
  if (process.pid <= 0 || process.boot_id != boot_id()) return std::nullopt;
  const auto stat = read_stat(process.pid);
  if (!stat || stat->start_ticks != process.start_ticks) return std::nullopt;
  return stat;
}

// Releases the attributes of posix_spawn on every return.
struct SpawnSetup {
  posix_spawn_file_actions_t actions;
  posix_spawnattr_t attributes;
  SpawnSetup() {
    posix_spawn_file_actions_init(&actions);
    posix_spawnattr_init(&attributes);
  }
  ~SpawnSetup() {
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
  }
  SpawnSetup(const SpawnSetup&) = delete;
  SpawnSetup& operator=(const SpawnSetup&) = delete;
};

int spawn_with(SpawnSetup& setup, const std::filesystem::path& directory,
               const SpawnOptions& options, int output, pid_t& pid) {
  posix_spawn_file_actions_addopen(&setup.actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  posix_spawn_file_actions_adddup2(&setup.actions, output, STDOUT_FILENO);
  if (!options.error_file.empty()) {
    posix_spawn_file_actions_addopen(&setup.actions, STDERR_FILENO, options.error_file.c_str(),
                                     O_WRONLY | O_CREAT | O_APPEND, 0644);
  }
  posix_spawn_file_actions_addclosefrom_np(&setup.actions, STDERR_FILENO + 1);
  if (!directory.empty()) {
    posix_spawn_file_actions_addchdir_np(&setup.actions, directory.c_str());
  }
  sigset_t blocked;
  pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
  for (const int signal : kEndings) sigdelset(&blocked, signal);
  posix_spawnattr_setsigmask(&setup.attributes, &blocked);
  posix_spawnattr_setflags(
      &setup.attributes,
      static_cast<short>(POSIX_SPAWN_SETSIGMASK | (options.detached ? POSIX_SPAWN_SETSID : 0)));
  std::vector<char*> arguments;
  arguments.reserve(options.arguments.size() + 1);
  for (const std::string& argument : options.arguments) {
    arguments.push_back(const_cast<char*>(argument.c_str()));
  }
  arguments.push_back(nullptr);
  return posix_spawn(&pid, arguments[0], &setup.actions, &setup.attributes, arguments.data(),
                     environ);
}

// A new process inherits the CPU affinity of this thread, which therefore changes its own affinity
// while it spawns.
class BorrowedAffinity {
 public:
  explicit BorrowedAffinity(const std::vector<int>& cores) {
    if (cores.empty() || sched_getaffinity(0, sizeof before_, &before_) != 0) return;
    cpu_set_t wanted;
    CPU_ZERO(&wanted);
    for (const int core : cores) CPU_SET(static_cast<size_t>(core), &wanted);
    changed_ = sched_setaffinity(0, sizeof wanted, &wanted) == 0;
  }
  ~BorrowedAffinity() {
    if (changed_) sched_setaffinity(0, sizeof before_, &before_);
  }
  BorrowedAffinity(const BorrowedAffinity&) = delete;
  BorrowedAffinity& operator=(const BorrowedAffinity&) = delete;

 private:
  cpu_set_t before_{};
  bool changed_ = false;
};

}  // namespace

Undisturbed::Undisturbed() {
  sigset_t endings;
  sigemptyset(&endings);
  for (const int signal : kEndings) sigaddset(&endings, signal);
  pthread_sigmask(SIG_BLOCK, &endings, &before_);
}

Undisturbed::~Undisturbed() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }

bool alive(const ProcessId& process) {
  const char state = process_state(process);
  if (state == '-' || state == 'X') return false;
  if (state != 'Z') return true;
  // A process is a zombie once its first thread has ended. Its other threads may hold its memory
  // much longer.
  std::error_code error;
  const auto tasks =
      std::filesystem::directory_iterator(formatted("/proc/{}/task", process.pid), error);
  return !error && std::distance(begin(tasks), end(tasks)) > 1;
}

sigset_t hold_back_signals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGHUP);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  return signals;
}

bool await_end(const sigset_t& signals, bool with_parent, const std::function<void()>& on_hangup) {
  const pid_t parent = getppid();
  const Descriptor arrivals(signalfd(-1, &signals, SFD_CLOEXEC));
  sigset_t pending;
  for (;;) {
    // Without a descriptor, signals are noticed once a second.
    pollfd waiting{arrivals.fd(), POLLIN, 0};
    (void)::poll(&waiting, 1, kParentLookMs);
    sigpending(&pending);
    if (sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1) break;
    if (sigismember(&pending, SIGHUP) == 1) {
      sigset_t hangup;
      sigemptyset(&hangup);
      sigaddset(&hangup, SIGHUP);
      const timespec now{0, 0};
      sigtimedwait(&hangup, nullptr, &now);
      // The command does not stop when its terminal goes away.
      if (on_hangup) on_hangup();
    }
    if (with_parent && getppid() != parent) break;
  }
  return sigismember(&pending, SIGTERM) == 1;
}

bool ending(const ProcessId& process) {
  const auto stat = stat_of(process);
  if (!stat || stat->state == 'T' || stat->state == 't') return false;
  if ((stat->flags & kExiting) != 0) return true;
  const auto status = read_text(formatted("/proc/{}/status", process.pid));
  if (!status) return false;
  for (const std::string_view field : {"\nShdPnd:", "\nSigPnd:"}) {
    const size_t at = status->find(field);
    if (at == std::string::npos) continue;
    const uint64_t pending = std::strtoull(status->c_str() + at + field.size(), nullptr, 16);
    if ((pending & (bit_of(SIGTERM) | bit_of(SIGINT) | bit_of(SIGKILL))) != 0) return true;
  }
  return false;
}

char process_state(const ProcessId& process) {
  const auto stat = stat_of(process);
  return stat ? stat->state : '-';
}

Result<void> send_signal(const ProcessId& process, int signal, uint64_t* sent_ns) {
  const std::string who = formatted("process {}", process.pid);
  const Descriptor handle(static_cast<int>(syscall(SYS_pidfd_open, process.pid, 0)));
  // Checked after the open: from here on the descriptor can mean only this process.
  const bool same = handle && stat_of(process).has_value();
  if (sent_ns != nullptr) {
    *sent_ns = monotonic_ns();
  }
  const int sent =
      same ? static_cast<int>(syscall(SYS_pidfd_send_signal, handle.fd(), signal, nullptr, 0)) : -1;
  const int error_number = errno;
  if (!same) return fail(Code::not_found, who + " has ended");
  if (sent != 0)
    return tl::unexpected(system_error(who + " cannot be sent a signal", error_number));
  return {};
}

bool wait_gone(const ProcessId& process, uint64_t timeout_ms) {
  const Descriptor handle(static_cast<int>(syscall(SYS_pidfd_open, process.pid, 0)));
  const bool same = handle && stat_of(process).has_value();
  bool gone = !same;
  if (same) {
    // The descriptor is readable once every thread has ended, and all locks and mappings are
    // released.
    pollfd waiting{handle.fd(), POLLIN, 0};
    gone = ::poll(&waiting, 1, static_cast<int>(timeout_ms)) > 0;
  }
  if (gone) waitpid(process.pid, nullptr, WNOHANG);
  return gone;
}

double cpu_seconds(const ProcessId& process) {
  const auto stat = stat_of(process);
  if (!stat) return 0;
  return static_cast<double>(stat->user_ticks + stat->system_ticks) /
         static_cast<double>(sysconf(_SC_CLK_TCK));
}

std::optional<ProcessId> identify(pid_t pid) {
  const auto stat = read_stat(pid);
  if (!stat) return std::nullopt;
  return ProcessId{pid, stat->start_ticks, boot_id()};
}

Result<void> write_pid_file(const std::filesystem::path& path, const ProcessId& process) {
  const std::string text =
      formatted("{} {} {}\n", process.pid, process.start_ticks, process.boot_id);
  const auto written = write_text(path, text);
  if (written || written.error().code != Code::no_space) return written;
  return overwrite_text(path, text) ? Result<void>() : written;
}

std::optional<ProcessId> read_pid_file(const std::filesystem::path& path) {
  const auto text = read_text(path);
  if (!text) return std::nullopt;
  std::istringstream fields(*text);
  ProcessId process;
  fields >> process.pid >> process.start_ticks >> process.boot_id;
  if (!fields || process.pid <= 0) return std::nullopt;
  return process;
}

Result<Spawned> spawn(const SpawnOptions& options) { return spawn_in({}, options); }

Result<Spawned> spawn_in(const std::filesystem::path& directory, const SpawnOptions& options) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return tl::unexpected(system_error("no pipe", errno));
  SpawnSetup setup;
  pid_t pid = 0;
  int failed = 0;
  {
    const BorrowedAffinity affinity(options.cores);
    failed = spawn_with(setup, directory, options, ends[1], pid);
  }
  close(ends[1]);
  if (failed != 0) {
    close(ends[0]);
    return tl::unexpected(system_error("'" + options.arguments[0] + "' cannot be started", failed));
  }
  const auto process = identify(pid);
  return Spawned{process.value_or(ProcessId{pid, 0, boot_id()}), ends[0]};
}

Result<std::string> read_line(int fd, uint64_t timeout_ms) {
  const auto until = Clock::now() + std::chrono::milliseconds(timeout_ms);
  std::string line;
  for (;;) {
    const auto left =
        std::chrono::duration_cast<std::chrono::milliseconds>(until - Clock::now()).count();
    pollfd waiting{fd, POLLIN, 0};
    const int ready = ::poll(&waiting, 1, left > 0 ? static_cast<int>(left) : 0);
    if (ready < 0 && errno == EINTR) continue;
    if (ready <= 0) return fail(Code::timed_out, "it printed nothing in time");
    char byte = 0;
    const ssize_t n = ::read(fd, &byte, 1);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return fail(Code::closed, "it ended without a message");
    if (byte == '\n') return line;
    line.push_back(byte);
  }
}

Result<std::string> own_program() {
  std::error_code error;
  const auto path = std::filesystem::read_symlink("/proc/self/exe", error);
  if (error) return fail(Code::io, "/proc/self/exe cannot be read: " + error.message());
  return path.string();
}

}  // namespace caisson::tools
