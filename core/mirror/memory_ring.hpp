// SPDX-License-Identifier: BSD-3-Clause
// A ring in ordinary memory, mapped twice in a row.
#pragma once

#include <memory>

#include "pmem/ring_mapping.hpp"

namespace caisson::mirror {

class MemoryRing {
 public:
  // All its pages are taken now. no_space.
  static Result<std::unique_ptr<MemoryRing>> make(uint64_t ring_bytes);
  std::byte* data() const { return mapping_.data(); }

 private:
  pmem::RingMapping mapping_;
};

}  // namespace caisson::mirror
