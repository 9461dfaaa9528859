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

namespace {

std::string directory_above(const std::string& path) {
  const size_t slash = path.find_last_of('/');
  return slash == std::string::npos ? "" : path.substr(0, std::max<size_t>(slash, 1));
}

}  // namespace

mode_t data_mode_in(const std::string& directory) {
  struct stat info {};
  const bool shared = ::stat(directory.empty() ? "." : directory.c_str(), &info) == 0 &&
                      (info.st_mode & S_ISGID) != 0;
  return shared ? 0660 : 0600;
}

Descriptor::Descriptor(const std::string& path, int flags, std::optional<mode_t> mode) {
  if (!mode && (flags & O_CREAT) != 0) mode = data_mode_in(directory_above(path));
  fd_ = ::open(path.c_str(), flags | O_CLOEXEC, mode.value_or(0));
}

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

int replace_content(const std::string& path, std::string_view content, std::optional<mode_t> mode) {
  const std::string fresh = path + ".new";
  const Descriptor file(fresh, O_WRONLY | O_CREAT | O_TRUNC, mode);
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
  const mode_t of_files = data_mode_in(directory_above(directory));
  const mode_t to_enter = (of_files & 0440) >> 2;
  if (mkdir(directory.c_str(), of_files | to_enter) != 0 && errno != EEXIST) return errno;
  return sync_name_of(Descriptor(directory, O_RDONLY), directory);
}

}  // namespace caisson
