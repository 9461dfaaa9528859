// SPDX-License-Identifier: BSD-3-Clause
#include "pmem/region_place.hpp"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "base/text.hpp"
#include "pmem/region_format.hpp"

namespace caisson::pmem {
namespace {

// Says what the file system of the open file `fd`, named `path`, lacks; empty: no lack was found.
std::string lack_of(int fd, const std::string& path) {
  if (::pwrite(fd, "x", 1, 0) != 1) {
    return errno == EINVAL ? "it takes no ordinary writes (hugetlbfs takes none)" : "";
  }
  void* const mapped = ::mmap(nullptr, kPageBytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (mapped == MAP_FAILED) {
    return errno == ENODEV || errno == EINVAL ? "processes cannot share its memory" : "";
  }
  ::munmap(mapped, kPageBytes);
  const std::string second = path + ".link";
  if (::link(path.c_str(), second.c_str()) == 0) {
    ::unlink(second.c_str());
    return "";
  }
  const bool none = errno == EPERM || errno == EOPNOTSUPP || errno == ENOSYS;
  return none ? "it has no hard links (FAT and exFAT have none)" : "";
}

struct NoDisk {
  uint32_t magic;
  const char* why;
};
constexpr const char* kRemote =
    "a network file system, where replicas may share one failure, and locks are not reliable";
constexpr std::array kNoDisks{
    NoDisk{TMPFS_MAGIC, "tmpfs, which keeps nothing through a loss of power"},
    NoDisk{RAMFS_MAGIC, "ramfs, which keeps nothing through a loss of power"},
    NoDisk{FUSE_SUPER_MAGIC, "a FUSE file system, whose flush may reach no disk"},
    NoDisk{NFS_SUPER_MAGIC, kRemote},
    NoDisk{SMB_SUPER_MAGIC, kRemote},
    NoDisk{CIFS_SUPER_MAGIC, kRemote},
    NoDisk{SMB2_SUPER_MAGIC, kRemote},
    NoDisk{CEPH_SUPER_MAGIC, kRemote},
    NoDisk{AFS_FS_MAGIC, kRemote},
    NoDisk{V9FS_MAGIC, kRemote},
    NoDisk{0x0bd00bd0, kRemote},   // Lustre
    NoDisk{0x47504653, kRemote},   // GPFS
    NoDisk{0x19830326, kRemote}};  // BeeGFS

}  // namespace

Result<void> expect_local_disk(const std::string& path, int fd) {
  struct statfs about {};
  // The next access reports a path that cannot be examined.
  if ((fd >= 0 ? ::fstatfs(fd, &about) : ::statfs(path.c_str(), &about)) != 0) return {};
  const auto* const found =
      std::ranges::find(kNoDisks, static_cast<uint32_t>(about.f_type), &NoDisk::magic);
  if (found == kNoDisks.end()) return {};
  return fail(Code::unsupported, path + " lies on " + found->why +
                                     ". With persistence \"disk\", choose a directory on a local "
                                     "disk, with ext4 or xfs");
}

Result<void> expect_place_for_regions(const std::string& directory) {
  const std::string path = formatted("{}/.place.{}", directory, ::getpid());
  const int fd = ::open(path.c_str(), O_CREAT | O_EXCL | O_RDWR | O_CLOEXEC, 0600);
  if (fd < 0) return {};
  const std::string lack = lack_of(fd, path);
  ::close(fd);
  ::unlink(path.c_str());
  if (lack.empty()) return {};
  return fail(Code::unsupported, "the file system of " + directory + " cannot hold regions: " +
                                     lack + ". Choose a directory on tmpfs, ext4 or xfs");
}

}  // namespace caisson::pmem
