// SPDX-License-Identifier: BSD-3-Clause
// Finds the blocks before the ring that a region file has lost (R71): those of the superblock, the
// manifest and the salvage area. It runs between flushes.
#pragma once

#include <vector>

#include "pmem/block_memory.hpp"
#include "pmem/disk.hpp"

namespace caisson::pmem {

// `bytes` is not empty.
bool is_blank(std::span<const std::byte> bytes);

class FrontScrubber {
 public:
  struct Repair {
    BlockMemory block;
    uint64_t at;
  };

  explicit FrontScrubber(Disk& disk) : disk_(disk) {}

  // Compares all of `front`, and the next piece of `salvage`, which follows it on the disk.
  std::vector<Repair> look(std::span<const std::byte> front, std::span<const std::byte> salvage);

 private:
  void compare(uint64_t at, std::span<const std::byte> memory, std::vector<Repair>& repairs);

  Disk& disk_;
  size_t salvage_next_ = 0;
};

}  // namespace caisson::pmem
