// SPDX-License-Identifier: BSD-3-Clause
#include "pmem/region_place.hpp"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>

#include "base/files.hpp"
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
// A number stands where the headers of some kernels have no name.
constexpr std::array kNoDisks{
    NoDisk{TMPFS_MAGIC, "tmpfs, which keeps nothing through a loss of power"},
    NoDisk{RAMFS_MAGIC, "ramfs, which keeps nothing through a loss of power"},
    NoDisk{0x65735546, "a FUSE file system, whose flush may reach no disk"},
    NoDisk{NFS_SUPER_MAGIC, kRemote},
    NoDisk{SMB_SUPER_MAGIC, kRemote},
    NoDisk{0xff534d42, kRemote},  // CIFS
    NoDisk{0xfe534d42, kRemote},  // SMB 2
    NoDisk{0x00c36400, kRemote},  // Ceph
    NoDisk{AFS_FS_MAGIC, kRemote},
    NoDisk{V9FS_MAGIC, kRemote},
    NoDisk{0x0bd00bd0, kRemote},   // Lustre
    NoDisk{0x47504653, kRemote},   // GPFS
    NoDisk{0x19830326, kRemote}};  // BeeGFS

uint32_t type_of(const std::string& path) {
  struct statfs about {};
  return ::statfs(path.c_str(), &about) == 0 ? static_cast<uint32_t>(about.f_type) : 0;
}

// The last field of a line of mountinfo has the options of the file system.
bool is_volatile_overlay(const std::string& path) {
  struct statx about {};
  std::string mounts;
  if (type_of(path) != OVERLAYFS_SUPER_MAGIC ||
      ::statx(AT_FDCWD, path.c_str(), 0, STATX_MNT_ID, &about) != 0 ||
      read_file("/proc/self/mountinfo", mounts) != 0)
    return false;
  const size_t line = ("\n" + mounts).find(formatted("\n{} ", uint64_t{about.stx_mnt_id}));
  if (line == std::string::npos) return false;
  const std::string fields = mounts.substr(line, mounts.find('\n', line) - line) + ",";
  const auto has = [&](const char* option) {
    return fields.find(option, fields.rfind(' ')) != std::string::npos;
  };
  return has(",volatile,") || has(",fsync=volatile,");
}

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

std::string nearest_existing(const std::string& path) {
  std::error_code ignored;
  auto at = std::filesystem::absolute(path, ignored);
  while (at.has_relative_path() && !std::filesystem::exists(at, ignored)) at = at.parent_path();
  return at;
}

Result<void> expect_lasting_place(const std::string& path) {
  const std::string there = nearest_existing(path);
  const uint32_t type = type_of(there);
  const char* const place = type == TMPFS_MAGIC          ? "tmpfs"
                            : type == RAMFS_MAGIC        ? "ramfs"
                            : is_volatile_overlay(there) ? "a volatile overlay"
                                                         : nullptr;
  if (place == nullptr) return {};
  return fail(Code::unsupported, formatted("{} lies on {}, which keeps nothing through a loss of "
                                           "power: choose a directory on a disk",
                                           path, place));
}

std::string overlay_warning(const std::string& path) {
  if (type_of(nearest_existing(path)) != OVERLAYFS_SUPER_MAGIC) return "";
  return path +
         " lies on an overlay, whose files may end with its container, or reach no disk: use a "
         "volume";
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
