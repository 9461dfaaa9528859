// SPDX-License-Identifier: BSD-3-Clause
// The file or device beneath a region: created whole or not at all, locked by its owner, grown,
// mapped. Every error names the path and the cure.
#pragma once

#include <cstdint>
#include <string>

#include "base/files.hpp"
#include "caisson/types.hpp"
#include "pmem/ab_slots.hpp"
#include "pmem/medium.hpp"
#include "pmem/persist.hpp"
#include "pmem/poison_guard.hpp"
#include "pmem/process_identity.hpp"

namespace caisson::pmem {

// Turns an errno into an error with `what`, the path, the reason, and often a remedy.
Error os_error(const std::string& what, const std::string& path, int error);
// Makes files durable that were created, renamed or removed in `directory`.
Result<void> sync_directory(const std::string& directory);

class BackingFile {
 public:
  enum class Access : uint8_t {
    owner,      // read and write, alone: Code::busy while another process owns or verifies it (P7)
    peer,       // read and write beside the owner
    read_only,  // read, and keep owners out; Code::busy while there is one
    onlooker,   // read beside the owner; needs only the right to read the file
  };

  BackingFile() = default;
  ~BackingFile();
  BackingFile(BackingFile&& other) noexcept;
  BackingFile& operator=(BackingFile&& other) noexcept;

  // A fully allocated file of zeros that has no name yet and is locked by this process; it vanishes
  // unless published. A device (/dev/dax…) is opened as it is, if it is large enough.
  // Code::exists if `path` names a file.
  static Result<BackingFile> create(const std::string& path, uint64_t bytes);

  // Gives the file its name, persistently. Code::exists if another file has got the name since
  // create().
  Result<void> publish();

  // Opens and locks the file as `access` says. Code::amnesia if there is no such file, because the
  // replica has then lost its region (P17).
  static Result<BackingFile> open(const std::string& path, Access access);

  int fd() const { return descriptor_.fd(); }
  const std::string& path() const { return path_; }
  bool device() const { return device_; }
  uint64_t bytes() const { return bytes_; }
  // The memory beneath the file or device.
  Medium medium() const;

  // Reads the size again: a peer's file may have grown.
  Result<void> refresh_size();
  // Grows the file to `bytes`, all of them allocated. Codes: no_space: the file is unchanged ·
  // damaged: the file was cut short, and zeros must not replace the lost bytes.
  Result<void> grow(uint64_t bytes);

 private:
  Result<void> lock(Access access);

  Descriptor descriptor_;
  std::string path_;
  std::string temporary_;  // name until publish(), if the file system has no unnamed files
  uint64_t bytes_ = 0;
  bool device_ = false;
};

// The persistence of a store to a mapping of this file, according to libpmem2 and the kernel.
// Code::unsupported if it does not survive a loss of power: emulated persistence has to be
// configured, and is never guessed (P22).
Result<Persistence> established_persistence(const BackingFile& file);

// Persistence::disk, if a flush of this file reaches a disk of this machine. Else
// Code::unsupported.
Result<Persistence> persistence_of_disk(const BackingFile& file);

// mmap flags under which a store to a mapping of this file is as durable as `persistence` says.
int map_flags_for(Persistence persistence);

// The owner named in the file's owner record; unknown if there is none.
ProcessIdentity recorded_owner(const BackingFile& file);

// One mapping of the first bytes of a region file, which lie before its segment slots.
class HeaderMapping final : public SlotMedium {
 public:
  HeaderMapping() = default;
  ~HeaderMapping() override;
  HeaderMapping(const HeaderMapping&) = delete;
  HeaderMapping& operator=(const HeaderMapping&) = delete;

  // `mark` is set when a page of the mapping is lost, and must outlive the mapping. Null: the
  // mapping uses a mark of its own.
  Result<void> map(const BackingFile& file, uint64_t n, int protection, Persistence persistence,
                   PoisonMark* mark = nullptr);
  // True if a page of the mapping was lost, so that nothing that was read from the mapping proves
  // anything. Only for a mapping with its own mark.
  bool poisoned() const { return own_mark_.found(); }

  std::byte* data() const { return data_; }
  uint64_t size() const { return bytes_; }

  std::span<const std::byte> bytes(uint64_t at, uint64_t n) const override;
  void store(uint64_t at, const void* source, size_t n) override;
  void persist(uint64_t at, uint64_t n) override;

 private:
  void unmap();

  PoisonMark own_mark_;
  GuardedRange guard_;
  std::byte* data_ = nullptr;
  uint64_t bytes_ = 0;
  Kernels kernels_{};
  PoisonMark* flush_failed_ = nullptr;  // null: the file needs no flush
};

}  // namespace caisson::pmem
