// SPDX-License-Identifier: BSD-3-Clause
// Whole numbers from JSON, whose library would just cast one that does not fit.
#pragma once

#include <cstdint>
#include <limits>
#include <stdexcept>
#include <string_view>

#include "base/text.hpp"

namespace caisson {

// Throws, as the library does for a wrong type, unless `json` is a whole number from 0 to `most`.
template <class T, class Json>
T json_number(const Json& json, std::string_view what, T most = std::numeric_limits<T>::max()) {
  const auto bound = static_cast<uint64_t>(most);
  if (json.is_number_unsigned() && json.template get<uint64_t>() <= bound)
    return static_cast<T>(json.template get<uint64_t>());
  throw std::out_of_range(
      formatted("{} is {}, and not a whole number from 0 to {}", what, json.dump(), bound));
}

}  // namespace caisson
