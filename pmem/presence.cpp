// SPDX-License-Identifier: BSD-3-Clause
#include "pmem/presence.hpp"

#include <fcntl.h>
#include <linux/magic.h>
#include <signal.h>
#include <sys/vfs.h>

#include <algorithm>
#include <bit>

namespace caisson::pmem {
namespace {

// True on file systems where all processes that share a file's pages also see each other's locks. A
// stacked file system has locks of its own beside those of the file below, and a file server may
// lose locks.
bool locks_are_shared(int fd) {
  constexpr uint64_t kXfs = 0x58465342, kZfs = 0x2fc12fc1, kBcachefs = 0xca451a4e;
  constexpr uint64_t kKnown[] = {TMPFS_MAGIC, RAMFS_MAGIC,       EXT4_SUPER_MAGIC,
                                 kXfs,        BTRFS_SUPER_MAGIC, F2FS_SUPER_MAGIC,
                                 kZfs,        kBcachefs};
  struct statfs info {};
  if (::fstatfs(fd, &info) != 0) return false;
  const auto type = static_cast<uint64_t>(info.f_type) & 0xffffffff;
  return std::find(std::begin(kKnown), std::end(kKnown), type) != std::end(kKnown);
}

// The byte lies after the largest offset that a region can have.
struct flock byte_of(const ProcessIdentity& process, short kind) {
  constexpr uint64_t kFirst = uint64_t{1} << 62;
  struct flock byte {};
  byte.l_type = kind;
  byte.l_whence = SEEK_SET;
  byte.l_start = static_cast<off_t>(kFirst | (presence_word(process) & (kFirst - 1)));
  byte.l_len = 1;
  return byte;
}

}  // namespace

uint64_t presence_word(const ProcessIdentity& process) {
  uint64_t word = 0;
  for (const uint64_t part : std::bit_cast<std::array<uint64_t, 5>>(process)) {
    word = (word ^ part) * 0x9e3779b97f4a7c15;
    word ^= word >> 32;
  }
  return word | uint64_t{1} << 63;
}

bool hold_presence(int fd, const ProcessIdentity& process) {
  if (!process.known() || !locks_are_shared(fd)) return false;
  // The lock is a shared one, because a process may open the file more than once.
  struct flock byte = byte_of(process, F_RDLCK);
  return ::fcntl(fd, F_OFD_SETLK, &byte) == 0;
}

bool presence_ended(int fd, const ProcessIdentity& process) {
  if (!process.known() || !locks_are_shared(fd)) return false;
  struct flock byte = byte_of(process, F_WRLCK);
  return ::fcntl(fd, F_OFD_GETLK, &byte) == 0 && byte.l_type == F_UNLCK;
}

bool opened_here_alone(int fd) {
  if (!locks_are_shared(fd)) return false;
  // The kernel grants a write lease only on a file that no other open file can write to. If a
  // process opens the file before the lease is returned, the kernel sends a signal to this one.
  // SIGWINCH is ignored by default.
  if (::fcntl(fd, F_SETSIG, SIGWINCH) != 0) return false;
  const bool alone = ::fcntl(fd, F_SETLEASE, F_WRLCK) == 0;
  if (alone) (void)::fcntl(fd, F_SETLEASE, F_UNLCK);
  (void)::fcntl(fd, F_SETSIG, 0);
  return alone;
}

}  // namespace caisson::pmem
