// SPDX-License-Identifier: BSD-3-Clause
// A file that is written in a circle, and flushed, without any code of the log.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>

#include "base/files.hpp"
#include "caisson/types.hpp"

namespace caisson::bench {

class BareFile {
 public:
  static constexpr uint64_t kFlushBytesMax = uint64_t{4} << 20;

  // Writes the whole file, so that no later flush waits for the file system's journal. The file has
  // room for two of the largest flushes at least.
  static Result<std::unique_ptr<BareFile>> create(const std::filesystem::path& path,
                                                  uint64_t file_bytes);

  // Writes the blocks that hold the next `bytes`, past the page cache, with RWF_DSYNC.
  Result<void> flush(uint64_t bytes);

 private:
  BareFile(const std::filesystem::path& path, uint64_t file_bytes);

  const std::string path_;
  const uint64_t file_bytes_;
  const std::unique_ptr<char, decltype(&std::free)> blocks_;
  const Descriptor file_;
  uint64_t end_bytes_ = 0;
};

}  // namespace caisson::bench
