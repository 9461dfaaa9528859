// SPDX-License-Identifier: BSD-3-Clause
// A disk, as a region uses it. Until a flush has ended, a power cut keeps any subset of the sectors
// that were written, and each sector has its old or its new bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

namespace caisson::pmem {

// Places, lengths and addresses of all reads and writes are multiples of this.
inline constexpr uint64_t kBlockBytes = 4096;

// Thread: the owner's, except where marked.
class Disk {
 public:
  struct Write {
    uint64_t at = 0;
    std::span<const std::byte> bytes;
  };

  virtual ~Disk() = default;
  // Returns 0 or an errno. Only while no flush is under way.
  [[nodiscard]] virtual int read(uint64_t at, std::span<std::byte> out) = 0;

  // The same without a wait. EINPROGRESS: repeat the call, also if a flush has begun since.
  [[nodiscard]] virtual int try_read(uint64_t at, std::span<std::byte> out) {
    return read(at, out);
  }
  // Says where the ring and the salvage area lie in memory, for a disk that has to be written anew.
  virtual void keep_copy_of(std::span<const Write> /*memory*/) {}
  // True: the salvage area in memory has bytes that must not reach the disk yet.
  virtual void note_salvage_ahead(bool /*ahead*/) {}
  // Begins a flush: it makes these writes persistent, and perhaps no others.
  // One at a time, and none after a failure. The list and its bytes stay until the flush has ended.
  virtual void begin_flush(std::span<const Write> writes) = 0;
  // True once the flush has ended, or has failed.
  virtual bool flush_ended() = 0;
  virtual void await_flush() = 0;
  // The flush under way has already taken far longer than a sound disk needs.
  virtual bool hangs() const = 0;
  // The errno of the first failure; 0: there was none. [any thread]
  virtual int error() const = 0;
  // Nothing that is written will be found again, because the file was deleted. [any thread]
  virtual bool gone() const { return false; }
  virtual bool cached() const { return false; }  // see Region::cached_twice()
};

}  // namespace caisson::pmem
