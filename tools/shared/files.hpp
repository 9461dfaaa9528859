// SPDX-License-Identifier: BSD-3-Clause
// Small files, and errors of the operating system.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "base/files.hpp"
#include "caisson/types.hpp"

namespace caisson::tools {

// An error with the Code for errno, and its text after `what`.
Error system_error(const std::string& what, int error_number);
// Names the right that this user lacks to read `path`, or to write or make it. The clause has the
// user, the right and the whole path: "; user 'a' (1000) has no right to write to '/b': …". Empty:
// this user lacks none.
enum class Right : uint8_t { read, write };
std::string missing_right(const std::filesystem::path& path, Right wanted);
// `error`, extended by missing_right() if it is about rights.
Error with_missing_right(Error error, const std::filesystem::path& path, Right wanted);

Result<std::string> read_text(const std::filesystem::path& path);
// The first line without its newline; empty if the file cannot be read.
std::string first_line(const std::filesystem::path& path);
// Replaces the file atomically. It is durable on return.
Result<void> write_text(const std::filesystem::path& path, const std::string& text);
Result<void> make_directories(const std::filesystem::path& path);

// An exclusive lock on a file, held until destruction. busy: another process holds it.
class FileLock {
 public:
  static Result<FileLock> take(const std::filesystem::path& path);

 private:
  explicit FileLock(Descriptor file) : file_(std::move(file)) {}
  Descriptor file_;
};

}  // namespace caisson::tools
