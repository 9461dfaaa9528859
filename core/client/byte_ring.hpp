// SPDX-License-Identifier: BSD-3-Clause
// Pieces of bytes that leave in the order in which they came. Each piece lies in one stretch of
// memory, and moves only when the ring grows. A place counts the bytes of all laps, so it stays
// valid then, too.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <memory>

namespace caisson::client {

class ByteRing {
 public:
  // Makes room for a piece, and returns its place. The bytes before the place `oldest` are no
  // longer needed. If it throws std::bad_alloc, all pieces are still there.
  uint64_t add(size_t bytes, uint64_t oldest) {
    while (place_for(bytes) + bytes - oldest > capacity_) grow(oldest);
    end_ = place_for(bytes) + bytes;
    return end_ - bytes;
  }
  // Drops all pieces. The next one comes first in the memory, which is likely to be in the cache.
  void clear() { end_ = 0; }

  char* at(uint64_t place) { return memory_.get() + (place & (capacity_ - 1)); }
  uint64_t end() const { return end_; }
  // The memory from `place` up to this place is one stretch. Pieces in it may have gaps.
  uint64_t lap_end(uint64_t place) const { return (place | (capacity_ - 1)) + 1; }

 private:
  uint64_t place_for(size_t bytes) const {
    return end_ + bytes <= lap_end(end_) ? end_ : lap_end(end_);
  }
  void grow(uint64_t oldest) {
    auto larger = std::make_unique_for_overwrite<char[]>(2 * capacity_);
    for (uint64_t place = oldest; place < end_; place = lap_end(place)) {
      std::memcpy(larger.get() + (place & (2 * capacity_ - 1)), at(place),
                  std::min(lap_end(place), end_) - place);
    }
    memory_ = std::move(larger);
    capacity_ *= 2;
  }

  uint64_t capacity_ = 256;  // a power of two
  std::unique_ptr<char[]> memory_ = std::make_unique_for_overwrite<char[]>(capacity_);
  uint64_t end_ = 0;
};

}  // namespace caisson::client
