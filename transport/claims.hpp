// SPDX-License-Identifier: BSD-3-Clause
// Lends this replica's own ring to the application, under addresses that can be taken back. A late
// store of the application then cannot change bytes that a new leader has written (P1).
#pragma once

#include "pmem/region.hpp"
#include "pmem/ring_mapping.hpp"

namespace caisson::transport {

// Thread: the region's owner. The first lend() after a revoke() maps the ring again.
class Claims {
 public:
  explicit Claims(pmem::MappableRegion& region)
      : region_(region), mask_(region.geometry().ring_bytes - 1) {}

  // Returns the address of ring offset `at` for the application. Null: the ring cannot be mapped
  // once more.
  std::byte* lend(Offset at) {
    if (!mapping_.mapped() && region_.map_again(mapping_) != Code::ok) return nullptr;
    lent_ = true;
    return mapping_.data() + (at.value & mask_);
  }
  // Puts private scratch memory beneath every address that was lent.
  void revoke() {
    if (lent_ && mapping_.abandon_to_scratch() != Code::ok) {
      stuck_ = true;
      return;
    }
    lent_ = false;
    mapping_.unmap();
  }
  // True if the application may still store to the ring. The replica must not answer a seal then.
  bool stuck() const { return stuck_; }

 private:
  pmem::MappableRegion& region_;
  const uint64_t mask_;
  pmem::RingMapping mapping_;
  bool lent_ = false;
  bool stuck_ = false;
};

}  // namespace caisson::transport
