// SPDX-License-Identifier: BSD-3-Clause
// An array of fixed size, whose owner writes each element before it reads it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <type_traits>

namespace caisson {

// When the pages of an array begin to take memory.
enum class Touch : uint8_t { at_once, on_use };

template <class T>
class PlainArray {
  static_assert(std::is_trivially_copyable_v<T> && alignof(T) <= alignof(std::max_align_t));

 public:
  PlainArray() = default;
  PlainArray(size_t count, Touch touch)
      : bytes_(std::make_unique_for_overwrite<std::byte[]>(count * sizeof(T))), count_(count) {
    if (touch == Touch::at_once) std::uninitialized_value_construct_n(all().data(), count);
  }
  std::span<T> all() const { return {reinterpret_cast<T*>(bytes_.get()), count_}; }
  T& operator[](size_t index) const { return all()[index]; }

 private:
  std::unique_ptr<std::byte[]> bytes_;
  size_t count_ = 0;
};

}  // namespace caisson
