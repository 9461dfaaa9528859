// SPDX-License-Identifier: BSD-3-Clause
#include "pmem/region_place.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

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

}  // namespace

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
