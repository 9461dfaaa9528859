// SPDX-License-Identifier: BSD-3-Clause
// Calls on files that go on after a signal or a short count. Each returns 0 or an errno, because
// only the caller knows the cure that its message has to name.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace caisson {

// The mode of a file that holds neither entries nor a secret.
inline constexpr mode_t kPublicMode = 0644;
// The mode of a new data file in `directory`. Only its user may use the file. Its group may, too,
// if the directory has the set-group-ID bit, by which an operator shares it. The umask applies.
mode_t data_mode_in(const std::string& directory);

// Owns a file descriptor.
class Descriptor {
 public:
  // As open(2), with O_CLOEXEC. If it fails, errno says why. Without `mode`, O_CREAT makes a data
  // file.
  Descriptor(const std::string& path, int flags, std::optional<mode_t> mode = std::nullopt);
  explicit Descriptor(int open_fd = -1) : fd_(open_fd) {}  // takes it over; -1: none
  Descriptor(Descriptor&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  Descriptor& operator=(Descriptor&& other) noexcept {
    const Descriptor replaced(std::exchange(fd_, std::exchange(other.fd_, -1)));
    return *this;
  }
  ~Descriptor();

  explicit operator bool() const { return fd_ >= 0; }
  int fd() const { return fd_; }

  [[nodiscard]] int write_at(uint64_t offset_bytes, std::string_view bytes) const;
  [[nodiscard]] int sync() const;

 private:
  int fd_;
};

// Reads to the end, also where a file has no size, as in /proc or a pipe.
[[nodiscard]] int read_file(const std::string& path, std::string& content);
// Makes a finished file and its name durable (R69). Every file that a command leaves behind passes
// here. If it was written under the name `draft`, it takes the place of `path` once it is whole.
[[nodiscard]] int publish_file(const Descriptor& file, const std::string& path,
                               const std::string& draft = {});
// Publishes a file by way of PATH.new. Readers find the old content or the new one, whole.
[[nodiscard]] int replace_content(const std::string& path, std::string_view content,
                                  std::optional<mode_t> mode = std::nullopt);
// Makes the names in a directory durable. Empty: the working directory.
[[nodiscard]] int sync_names(const std::string& directory);
// Makes a directory and those above it, durably, unless they are there. They are as private as
// data files.
[[nodiscard]] int make_path(const std::string& directory);

}  // namespace caisson
