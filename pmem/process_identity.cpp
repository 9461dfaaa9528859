// SPDX-License-Identifier: BSD-3-Clause
#include "pmem/process_identity.hpp"

#include <fcntl.h>
#include <linux/magic.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <cstring>
#include <string_view>

#include "base/text.hpp"

namespace caisson::pmem {
namespace {

constexpr const char* kBootId = "/proc/sys/kernel/random/boot_id";

// Reads a small file of /proc whole. Returns its bytes, or an empty string with errno set.
std::string read_small(const char* path) {
  const int fd = ::open(path, O_RDONLY | O_CLOEXEC);
  if (fd < 0) return {};
  char buffer[1024];
  const ssize_t n = ::read(fd, buffer, sizeof buffer);
  const int saved = errno;
  ::close(fd);
  errno = saved;
  return n > 0 ? std::string(buffer, static_cast<size_t>(n)) : std::string();
}

struct Stat {
  char state = 0;
  uint64_t threads = 0;
  uint64_t start_ticks = 0;
};

// Fields of /proc/<pid>/stat after the command name, which may itself hold spaces and brackets.
bool parse_stat(std::string_view text, Stat& stat) {
  const size_t close = text.rfind(')');
  if (close == std::string_view::npos) return false;
  text.remove_prefix(close + 1);
  for (int field = 3; field <= 22; ++field) {
    const size_t start = text.find_first_not_of(' ');
    if (start == std::string_view::npos) return false;
    text.remove_prefix(start);
    const std::string_view word = text.substr(0, text.find(' '));
    if (field == 3) stat.state = word[0];
    uint64_t* number = field == 20 ? &stat.threads : field == 22 ? &stat.start_ticks : nullptr;
    if (number != nullptr &&
        std::from_chars(word.data(), word.data() + word.size(), *number).ec != std::errc()) {
      return false;
    }
    text.remove_prefix(word.size());
  }
  return true;
}

std::array<uint8_t, 16> boot_id() {
  std::array<uint8_t, 16> id{};
  size_t digits = 0;
  for (const char c : read_small(kBootId)) {
    uint8_t value = 0;
    if (std::from_chars(&c, &c + 1, value, 16).ec != std::errc() || digits >= 32) continue;
    id[digits / 2] = static_cast<uint8_t>(id[digits / 2] << 4 | value);
    ++digits;
  }
  return digits == 32 ? id : std::array<uint8_t, 16>{};
}

uint64_t own_pid_namespace() {
  struct stat info {};
  return ::stat("/proc/self/ns/pid", &info) == 0 ? info.st_ino : 0;
}

// False if /proc was mounted for another pid namespace than this process's. Its numbers then mean
// other processes.
bool proc_shows_own_numbers() {
  char number[32] = {};
  const ssize_t n = ::readlink("/proc/self", number, sizeof number - 1);
  return n > 0 && std::to_string(::getpid()) == number;
}

// A start time depends on the reader's time namespace. A start time that differs from the recorded
// one therefore proves another process only if the process with that number is in this time
// namespace.
bool in_own_time_namespace(uint64_t pid) {
  struct stat own {
  }, other{};
  if (::stat("/proc/self/ns/time", &own) != 0) return errno == ENOENT;  // no such namespaces
  const std::string path = formatted("/proc/{}/ns/time", pid);
  return ::stat(path.c_str(), &other) == 0 && own.st_ino == other.st_ino;
}

}  // namespace

ProcessIdentity this_process() {
  ProcessIdentity self;
  Stat stat;
  if (!parse_stat(read_small("/proc/self/stat"), stat)) return self;
  self.boot = boot_id();
  self.pid_namespace = own_pid_namespace();
  if (self.boot == std::array<uint8_t, 16>{} || self.pid_namespace == 0) return ProcessIdentity{};
  self.start_ticks = stat.start_ticks;
  self.pid = static_cast<uint64_t>(::getpid());
  return self;
}

bool proven_dead(const ProcessIdentity& process) {
  if (!process.known() || process.pid > INT32_MAX) return false;
  // The pid and the number of its namespace may have been reused since, for example after a
  // restart. The process that has them now can only make a dead process look alive, never a live
  // one dead.
  const uint64_t own = own_pid_namespace();
  if (own == 0 || process.pid_namespace != own) return false;
  // /proc may hide the processes of other users, but kill() finds them, too.
  if (::kill(static_cast<pid_t>(process.pid), 0) != 0 && errno == ESRCH) return true;
  const std::string path = formatted("/proc/{}/stat", process.pid);
  Stat stat;
  if (!proc_shows_own_numbers() || !parse_stat(read_small(path.c_str()), stat)) return false;
  if (stat.start_ticks != process.start_ticks) return in_own_time_namespace(process.pid);
  // The first thread of a process shows as a zombie, too, if it has exited while other threads run
  // on.
  return (stat.state == 'Z' || stat.state == 'X') && stat.threads <= 1;
}

bool thread_gone(const ProcessIdentity& process, uint64_t thread, const ProcessIdentity& self) {
  if (!process.known() || !self.known() || thread == 0) return false;
  if (process.pid_namespace != self.pid_namespace) return false;
  // If the thread's number was reused, by this process or by another, a gone thread can only look
  // alive.
  return ::syscall(SYS_tgkill, static_cast<pid_t>(process.pid), static_cast<pid_t>(thread), 0) !=
             0 &&
         errno == ESRCH;
}

bool boot_id_is_the_machines() {
  // A container gets its own boot id by a file that is mounted over the kernel's.
  struct statfs info {};
  return ::statfs(kBootId, &info) == 0 && info.f_type == PROC_SUPER_MAGIC;
}

std::string describe(const ProcessIdentity& process) {
  if (!process.known()) return "an unknown process";
  const uint64_t own = own_pid_namespace();
  const bool elsewhere = process.pid_namespace != 0 && own != 0 && process.pid_namespace != own;
  return formatted("process {}{}", process.pid, elsewhere ? " of another container" : "");
}

}  // namespace caisson::pmem
