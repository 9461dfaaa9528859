// SPDX-License-Identifier: BSD-3-Clause
// A count of events. One thread counts, and any thread may read.
#pragma once

#include <atomic>
#include <cstdint>

namespace caisson::transport {

class Count {
 public:
  void operator++() { value_.store(*this + 1, std::memory_order_relaxed); }
  operator uint64_t() const { return value_.load(std::memory_order_relaxed); }

 private:
  std::atomic<uint64_t> value_{0};
};

}  // namespace caisson::transport
