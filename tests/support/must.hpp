// SPDX-License-Identifier: BSD-3-Clause
#pragma once

#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>

#include "caisson/caisson.hpp"

namespace caisson::test {

// The value of `result`. A failure ends the test.
template <class T>
T must(Result<T> result) {
  if (!result) {
    throw std::runtime_error(std::string(name(result.error().code)) + ": " +
                             result.error().message);
  }
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

}  // namespace caisson::test
