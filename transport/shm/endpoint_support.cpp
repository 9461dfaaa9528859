// SPDX-License-Identifier: BSD-3-Clause
#include "transport/shm/endpoint_support.hpp"

#include <cstring>

#include "base/chance.hpp"
#include "transport/shm/asymmetric_fence.hpp"
#include "transport/shm/cells.hpp"

namespace caisson::transport::shm {
namespace {

// The generation from which new control cells count. The high half is random, and the low half
// counts, so that no generation repeats one of an earlier process, even before a restart of the
// machine.
uint64_t first_generation() {
  return (random_word() | uint64_t{1} << 62) & ~uint64_t{0xffffffff} & ~(uint64_t{1} << 63);
}

}  // namespace

void prepare_control(Control& control) {
  if (load_word(control.header.magic) != kControlMagic) {
    std::memset(static_cast<void*>(&control), 0, sizeof control);
    store_word(control.grant.last, first_generation());
  }
  const bool available = heavy_half_available();
  // A writer that holds an open grant may rely on the value of `revoker_fences` that it read when
  // it attached. So a 1 stays as long as a grant is open.
  const bool promised =
      load_word(control.header.revoker_fences) != 0 && load_word(control.grant.open) != 0;
  store_word(control.header.revoker_fences, available || promised ? 1 : 0);
  store_word(control.header.magic, kControlMagic);
}

SegmentSet::SegmentSet(const pmem::Geometry& geometry)
    : members_(geometry.ring_bytes / geometry.segment_bytes) {
  list_.reserve(members_.size() < 16 ? members_.size() : 16);
}

void SegmentSet::add(Allowance allowance) {
  const auto total = static_cast<uint32_t>(members_.size());
  if (allowance.first >= total || allowance.count > total) allowance = {0, total};
  for (uint32_t i = 0; i < allowance.count; ++i) {
    const uint32_t segment = (allowance.first + i) % total;
    if (!members_[segment]) list_.push_back(segment);
    members_[segment] = true;
  }
}

}  // namespace caisson::transport::shm
