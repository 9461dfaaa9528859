// SPDX-License-Identifier: BSD-3-Clause
#include "tests/disks/kernel.hpp"

#include <fcntl.h>
#include <sys/syscall.h>
#include <sys/uio.h>

#include <condition_variable>
#include <cstdarg>

namespace caisson::engine_test {

Kernel g_kernel;

namespace {

std::mutex g_hung_mutex;
std::condition_variable g_hung_changed;
std::string g_hung_part;
int g_hung_calls = 0;

// Returns the path of the file, once it does not hang.
std::string pass_disk(int fd) {
  std::error_code ignored;
  std::string path = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(fd), ignored);
  std::unique_lock lock(g_hung_mutex);
  ++g_hung_calls;
  g_hung_changed.wait(
      lock, [&] { return g_hung_part.empty() || path.find(g_hung_part) == std::string::npos; });
  --g_hung_calls;
  return path;
}

// False: the real flush is left out.
bool pass_flush(int fd) {
  if (pass_disk(fd).ends_with("/region")) ++g_kernel.region_flushes;
  const uint32_t us = g_kernel.flush_us;
  if (us != 0) usleep(us);
  return us == 0;
}

}  // namespace

HungFiles::HungFiles(const std::string& part) {
  const std::lock_guard lock(g_hung_mutex);
  g_hung_part = part;
}

HungFiles::~HungFiles() {
  const std::lock_guard lock(g_hung_mutex);
  g_hung_part.clear();
  g_hung_changed.notify_all();
}

bool HungFiles::hold_a_call() {
  const std::lock_guard lock(g_hung_mutex);
  return g_hung_calls != 0;
}

Shape on_disks(size_t logs) {
  Shape shape;
  shape.on_dpdk = false;
  shape.on_tcp = shape.on_disks = shape.with_tls = shape.with_archives = true;
  shape.ring_bytes = 1 << 20;
  shape.outstanding_max = LogOptions{}.outstanding_max;
  while (shape.logs.size() < logs) shape.logs.push_back("log-" + std::to_string(shape.logs.size()));
  return shape;
}

}  // namespace caisson::engine_test

using caisson::engine_test::g_kernel;

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)
int fdatasync(int fd) {
  return caisson::engine_test::pass_flush(fd) ? static_cast<int>(syscall(SYS_fdatasync, fd)) : 0;
}

ssize_t pwritev2(int fd, const iovec* parts, int count, off_t at, int flags) {
  if ((flags & RWF_DSYNC) != 0 && !caisson::engine_test::pass_flush(fd)) flags = 0;
  return syscall(SYS_pwritev2, fd, parts, count, at, 0, flags);
}

ssize_t pread(int fd, void* into, size_t bytes, off_t at) {
  caisson::engine_test::pass_disk(fd);
  return syscall(SYS_pread64, fd, into, bytes, at);
}

ssize_t send(int fd, const void* from, size_t bytes, int flags) {
  ++g_kernel.sends;
  return sendto(fd, from, bytes, flags, nullptr, 0);
}

int connect(int fd, const sockaddr* address, socklen_t bytes) {
  ++g_kernel.connects;
  return static_cast<int>(syscall(SYS_connect, fd, address, bytes));
}

int fcntl(int fd, int command, ...) {
  va_list rest;
  va_start(rest, command);
  const long value = va_arg(rest, long);
  va_end(rest);
  const bool refused = command == F_SETFL && (value & O_DIRECT) != 0 && g_kernel.refuses_direct;
  return static_cast<int>(syscall(SYS_fcntl, refused ? -1 : fd, command, value));
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
