// SPDX-License-Identifier: BSD-3-Clause
#include "base/files.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>

namespace caisson {

Descriptor::Descriptor(const std::string& path, int flags, mode_t mode)
    : fd_(::open(path.c_str(), flags | O_CLOEXEC, mode)) {}

Descriptor::~Descriptor() {
  if (fd_ >= 0) ::close(fd_);
}

int Descriptor::write_at(uint64_t offset_bytes, std::string_view bytes) const {
  while (!bytes.empty()) {
    const ssize_t done =
        ::pwrite(fd_, bytes.data(), bytes.size(), static_cast<off_t>(offset_bytes));
    if (done < 0 && errno == EINTR) continue;
    if (done < 0) return errno;
    offset_bytes += static_cast<uint64_t>(done);
    bytes.remove_prefix(static_cast<size_t>(done));
  }
  return 0;
}

int Descriptor::sync() const { return ::fsync(fd_) == 0 ? 0 : errno; }

int read_file(const std::string& path, std::string& content) {
  const Descriptor file(path, O_RDONLY);
  if (!file) return errno;
  content.clear();
  std::array<char, 4096> piece{};
  for (;;) {
    const ssize_t done = ::read(file.fd(), piece.data(), piece.size());
    if (done < 0 && errno == EINTR) continue;
    if (done <= 0) return done == 0 ? 0 : errno;
    content.append(piece.data(), static_cast<size_t>(done));
  }
}

namespace {

std::string directory_above(const std::string& path) {
  const size_t slash = path.find_last_of('/');
  return slash == std::string::npos ? "" : path.substr(0, std::max<size_t>(slash, 1));
}

// This user may lack the right to read the directory, and some file systems flush none.
int sync_name_of(const Descriptor& file, const std::string& path) {
  const int error = sync_names(directory_above(path));
  if (error != EACCES && error != EINVAL) return error;
  return ::syncfs(file.fd()) == 0 ? 0 : errno;
}

}  // namespace

int publish_file(const Descriptor& file, const std::string& path, const std::string& draft) {
  if (const int error = file.sync(); error != 0) return error;
  if (!draft.empty() && std::rename(draft.c_str(), path.c_str()) != 0) return errno;
  return sync_name_of(file, path);
}

int replace_content(const std::string& path, std::string_view content) {
  const std::string fresh = path + ".new";
  const Descriptor file(fresh, O_WRONLY | O_CREAT | O_TRUNC);
  int error = file ? file.write_at(0, content) : errno;
  if (error == 0) error = publish_file(file, path, fresh);
  if (error != 0) ::unlink(fresh.c_str());
  return error;
}

int sync_names(const std::string& directory) {
  const Descriptor opened(directory.empty() ? "." : directory, O_RDONLY | O_DIRECTORY);
  return opened ? opened.sync() : errno;
}

int make_path(const std::string& directory) {
  if (directory.empty() || access(directory.c_str(), F_OK) == 0) return 0;
  if (const int number = make_path(directory_above(directory)); number != 0) return number;
  if (mkdir(directory.c_str(), 0777) != 0 && errno != EEXIST) return errno;
  return sync_name_of(Descriptor(directory, O_RDONLY), directory);
}

}  // namespace caisson
