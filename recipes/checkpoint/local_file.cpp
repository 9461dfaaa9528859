// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/checkpoint/local_file.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

#include "base/errors.hpp"

namespace caisson::recipes {
inline namespace checkpoint {

namespace {

// A system call costs little beside the copy of so many bytes.
constexpr size_t kBufferBytes = 32 << 10;

Result<void> outcome(std::string_view verb, const std::string& path, int number) {
  if (number != 0) return file_error(verb, path, number);
  return {};
}

}  // namespace

tl::unexpected<Error> file_error(std::string_view verb, const std::string& path, int number) {
  const std::string what = "cannot " + std::string(verb) + " " + path + " (" +
                           std::generic_category().message(number) + "). ";
  // Only a deleted file is `not_found`, because callers then go on without it.
  switch (const Code code = number == ENOTDIR ? Code::io : code_of_errno(number)) {
    case Code::no_space: return fail(code, what + "Free some space there");
    case Code::denied: return fail(code, what + "Allow this process to write there");
    case Code::not_found: return fail(code, what + "Find out what deleted it");
    default: return fail(Code::io, what + "Check the path and its file system");
  }
}

Result<LocalFile> LocalFile::open(const std::string& path, int flags) {
  Descriptor file(path, flags);
  if (!file) return file_error("open", path, errno);
  return LocalFile(path, std::move(file));
}

Result<void> LocalFile::write(uint64_t offset_bytes, std::string_view bytes) {
  return outcome("write", path_, file_.write_at(offset_bytes, bytes));
}

Result<void> LocalFile::read(uint64_t offset_bytes, std::span<char> out) {
  while (!out.empty()) {
    const ssize_t done =
        pread(file_.fd(), out.data(), out.size(), static_cast<off_t>(offset_bytes));
    if (done < 0 && errno == EINTR) continue;
    if (done < 0) return file_error("read", path_, errno);
    if (done == 0) return fail(Code::damaged, path_ + " is too short. Find out what truncated it");
    offset_bytes += static_cast<uint64_t>(done);
    out = out.subspan(static_cast<size_t>(done));
  }
  return {};
}

Result<uint64_t> LocalFile::bytes() const {
  struct stat status {};
  if (fstat(file_.fd(), &status) != 0) return file_error("examine", path_, errno);
  return static_cast<uint64_t>(status.st_size);
}

Result<void> LocalFile::sync() { return outcome("persist", path_, file_.sync()); }

// A wait takes the error of a failed write away from a later sync(), so it has to be reported here.
Result<void> LocalFile::write_behind(uint64_t settled_bytes) {
  const bool failed =
      sync_file_range(file_.fd(), 0, 0, SYNC_FILE_RANGE_WRITE) != 0 ||
      (settled_bytes != 0 && sync_file_range(file_.fd(), 0, static_cast<off_t>(settled_bytes),
                                             SYNC_FILE_RANGE_WAIT_BEFORE) != 0);
  return outcome("write", path_, failed && errno != ENOSYS ? errno : 0);
}

Result<void> LocalFile::lock() {
  if (flock(file_.fd(), LOCK_EX | LOCK_NB) == 0) return {};
  if (errno != EWOULDBLOCK) return file_error("lock", path_, errno);
  return fail(Code::busy, "another replica uses " + path_ +
                              ". End its process, or give each replica a directory of its own");
}

Result<void> BufferedFile::append(std::string_view bytes) {
  if (bytes.size() < kBufferBytes) {
    buffer_ += bytes;
    return buffer_.size() < kBufferBytes ? Result<void>{} : flush();
  }
  if (auto flushed = flush(); !flushed) return flushed;
  auto written = file_.write(offset_bytes_, bytes);
  if (written) offset_bytes_ += bytes.size();
  return written;
}

Result<void> BufferedFile::flush() {
  if (auto written = file_.write(offset_bytes_, buffer_); !written) return written;
  offset_bytes_ += buffer_.size();
  buffer_.clear();
  return {};
}

Result<void> BufferedFile::sync() {
  if (auto flushed = flush(); !flushed) return flushed;
  return file_.sync();
}

Result<uint64_t> file_bytes(const std::string& path) {
  struct stat status {};
  if (stat(path.c_str(), &status) != 0) return file_error("find", path, errno);
  return static_cast<uint64_t>(status.st_size);
}

uint64_t free_bytes(const std::string& path) {
  std::error_code unknown;
  return std::filesystem::space(path, unknown).available;
}

Result<std::string> read_whole(const std::string& path) {
  std::string content;
  if (const int error = read_file(path, content); error != 0)
    return file_error("read", path, error);
  return content;
}

Result<void> replace_file(const std::string& directory, const std::string& name,
                          std::string_view content) {
  const std::string path = directory + "/" + name;
  return outcome("write", path + ".new", replace_content(path, content));
}

Result<std::vector<std::string>> names_in(const std::string& directory) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), end; !error && at != end;
       at.increment(error)) {
    names.push_back(at->path().filename());
  }
  if (error) return file_error("list", directory, error.value());
  return names;
}

Result<void> make_directory(const std::string& path) {
  return outcome("create", path, make_path(path));
}

Result<void> remove_tree(const std::string& path) {
  std::error_code error;
  std::filesystem::remove_all(path, error);
  if (error) return file_error("delete", path, error.value());
  return {};
}

Result<void> rename_file(const std::string& from, const std::string& to) {
  if (rename(from.c_str(), to.c_str()) != 0) return file_error("rename", from, errno);
  return {};
}

Result<void> sync_directory(const std::string& path) {
  return outcome("persist", path, sync_names(path));
}

}  // namespace checkpoint
}  // namespace caisson::recipes
