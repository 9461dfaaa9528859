// SPDX-License-Identifier: BSD-3-Clause
// The files of one archive. A node keeps them in a directory, and the simulator in a disk that
// loses what was not flushed. Each error names the file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "caisson/types.hpp"

namespace caisson {
class FlushTimer;
}

namespace caisson::archive {

class File {
 public:
  virtual ~File() = default;
  // Fills all of `out`. damaged: the file is shorter, or the disk cannot read it.
  virtual Result<void> read(uint64_t at_bytes, std::span<std::byte> out) const = 0;
  virtual Result<uint64_t> bytes() const = 0;
  // The next read asks the disk, and not the kernel's cache.
  virtual void uncache() const = 0;

  virtual Result<void> write(uint64_t at_bytes, std::span<const std::byte> bytes) = 0;
  virtual Result<void> shorten(uint64_t bytes) = 0;
  // After an error, the bytes since the last flush may still be read, but are not on the disk. A
  // second flush does not put them there. not_found: the file was deleted.
  virtual Result<void> flush() = 0;
};

struct Room {
  uint64_t free_bytes = UINT64_MAX;
  uint64_t capacity_bytes = UINT64_MAX;
};

// Any thread may open a file for reading. One thread makes all other calls.
class Folder {
 public:
  enum class Use : uint8_t {
    read,
    write,
    create
  };  // create: an older file of this name is emptied

  virtual ~Folder() = default;
  virtual std::string path() const = 0;
  // False: writes go nowhere. Such an archive only knows the times and sizes of the entries.
  virtual bool keeps_entries() const { return true; }
  virtual Result<std::vector<std::string>> names() const = 0;
  virtual Result<std::unique_ptr<File>> open(const std::string& name, Use use) = 0;
  virtual Result<void> rename(const std::string& from, const std::string& to) = 0;
  virtual Result<void> remove(const std::string& name) = 0;  // ok if there is no such file
  virtual Result<void> flush() = 0;                          // makes the names durable
  virtual Room room() const = 0;
};

// The directory is made with the first file. `flushes`, unless null, times the flushes of the files
// and of their names.
std::shared_ptr<Folder> folder_at(const std::string& path,
                                  std::shared_ptr<FlushTimer> flushes = nullptr);
// For a log that has retention, but no archive.
std::shared_ptr<Folder> no_folder();

}  // namespace caisson::archive
