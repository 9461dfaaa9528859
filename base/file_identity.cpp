// SPDX-License-Identifier: BSD-3-Clause
#include "base/file_identity.hpp"

#include <sys/stat.h>

namespace caisson {
namespace {

FileFound found_in(const struct stat& info) {
  return {{info.st_dev, info.st_ino}, static_cast<uint64_t>(info.st_size)};
}

}  // namespace

std::optional<FileFound> file_at(const std::string& path) {
  struct stat info {};
  if (::stat(path.c_str(), &info) != 0) return std::nullopt;
  return found_in(info);
}

std::optional<FileFound> file_of(int fd) {
  struct stat info {};
  if (::fstat(fd, &info) != 0) return std::nullopt;
  return found_in(info);
}

bool leads_to(const std::string& path, int fd) {
  const auto there = file_at(path);
  const auto open = file_of(fd);
  return there && open && there->identity == open->identity;
}

}  // namespace caisson
