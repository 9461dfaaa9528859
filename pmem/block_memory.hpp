// SPDX-License-Identifier: BSD-3-Clause
// Blank memory for reads and writes past the page cache. Its pages take memory once they are
// written. The child of a fork does not get it, because open(2) forbids such a copy during a read.
#pragma once

#include <sys/mman.h>

#include <cstddef>
#include <new>
#include <span>
#include <utility>

namespace caisson::pmem {

class BlockMemory {
 public:
  BlockMemory() = default;
  // Throws std::bad_alloc.
  explicit BlockMemory(size_t bytes) {
    if (bytes == 0) return;
    void* const at = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE,
                            MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (at == MAP_FAILED) throw std::bad_alloc();
    (void)::madvise(at, bytes, MADV_DONTFORK);
    (void)::madvise(at, bytes, MADV_NOHUGEPAGE);
    bytes_ = {static_cast<std::byte*>(at), bytes};
  }
  ~BlockMemory() {
    if (!bytes_.empty()) ::munmap(bytes_.data(), bytes_.size());
  }
  BlockMemory(BlockMemory&& other) noexcept : bytes_(std::exchange(other.bytes_, {})) {}
  BlockMemory& operator=(BlockMemory&& other) noexcept {
    std::swap(bytes_, other.bytes_);
    return *this;
  }

  std::span<std::byte> bytes() const { return bytes_; }

 private:
  std::span<std::byte> bytes_;
};

}  // namespace caisson::pmem
