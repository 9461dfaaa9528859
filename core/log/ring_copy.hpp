// SPDX-License-Identifier: BSD-3-Clause
// Copies entries out of a ring without a hold, for the archive, its peers, and mirrors.
#pragma once

#include <algorithm>
#include <atomic>
#include <span>

#include "base/unheld_read.hpp"
#include "core/log/log_state.hpp"

namespace caisson::log {

// [any thread] Fills `out` with the bytes from `from` on, which have to be committed. A trim may
// overtake the copy, so only those of its entries count that continue the chain. False: the bytes
// have left the ring.
[[nodiscard]] inline bool copy_committed(const LogState& state, Offset from,
                                         std::span<std::byte> out) {
  if (from + state.ring().bytes() < state.committed_end()) return false;
  [[maybe_unused]] const UnheldRead unheld;
  std::copy_n(state.ring().at(from), out.size(), out.begin());
  std::atomic_thread_fence(std::memory_order_acquire);
  // Below its base, a ring may hold orphans that continue the chain.
  return from.value >= state.bounds().based_end.load(std::memory_order_acquire);
}

}  // namespace caisson::log
