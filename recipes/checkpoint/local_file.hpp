// SPDX-License-Identifier: BSD-3-Clause
// Files of this machine, with errors as values.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/files.hpp"
#include "caisson/types.hpp"

namespace caisson::recipes {
inline namespace checkpoint {

// Describes `number`, an errno, of the action `verb` on `path`.
tl::unexpected<Error> file_error(std::string_view verb, const std::string& path, int number);

class LocalFile {
 public:
  static Result<LocalFile> open(const std::string& path, int flags);  // flags of open(2)

  Result<void> write(uint64_t offset_bytes, std::string_view bytes);
  Result<void> read(uint64_t offset_bytes, std::span<char> out);  // damaged: the file ends earlier
  Result<uint64_t> bytes() const;
  Result<void> sync();
  // Has the disk begin with what was written, and waits until it has taken all bytes before
  // `settled_bytes`. That makes nothing durable, but leaves little for sync(), behind which a log's
  // flushes wait.
  Result<void> write_behind(uint64_t settled_bytes);
  Result<void> lock();  // until the file is closed. busy: it is locked already

 private:
  LocalFile(std::string path, Descriptor file) : path_(std::move(path)), file_(std::move(file)) {}

  std::string path_;
  Descriptor file_;
};

// Appends to a file from an offset on, with few system calls. The destructor drops what is not
// flushed.
class BufferedFile {
 public:
  BufferedFile(LocalFile file, uint64_t offset_bytes)
      : file_(std::move(file)), offset_bytes_(offset_bytes) {}

  Result<void> append(std::string_view bytes);
  Result<void> flush();
  Result<void> sync();

 private:
  LocalFile file_;
  uint64_t offset_bytes_;  // of the buffer
  std::string buffer_;
};

Result<uint64_t> file_bytes(const std::string& path);
uint64_t free_bytes(const std::string& path);  // of its file system; UINT64_MAX: not known
// Reads a small file, also while another process replaces it.
Result<std::string> read_whole(const std::string& path);
// Replaces a small file atomically, by way of NAME.new. It is durable on return.
Result<void> replace_file(const std::string& directory, const std::string& name,
                          std::string_view content);
Result<std::vector<std::string>> names_in(const std::string& directory);
Result<void> make_directory(const std::string& path);  // durably, with missing parents
Result<void> remove_tree(const std::string& path);     // ok if nothing is there
Result<void> rename_file(const std::string& from, const std::string& to);
Result<void> sync_directory(const std::string& path);

}  // namespace checkpoint
}  // namespace caisson::recipes
