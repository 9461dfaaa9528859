// SPDX-License-Identifier: BSD-3-Clause
// The memory in which the ring of a region on a disk lies.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/files.hpp"
#include "pmem/ring_mapping.hpp"

namespace caisson::pmem {

struct RingImage {
  // All pages are there, and blank. `name` is for errors. no_space.
  static Result<std::unique_ptr<RingImage>> reserve(uint64_t ring_bytes, const std::string& name);

  Descriptor descriptor;
  SlotFile memory;  // the ring is its only slot
  RingMapping ring;
  // Not empty: the file with this superblock has the same ring, and uses only so much of its
  // salvage area. Each opening of a replica changes its superblock.
  std::vector<std::byte> superblock;
  uint64_t salvage_used_bytes = 0;
};

}  // namespace caisson::pmem
