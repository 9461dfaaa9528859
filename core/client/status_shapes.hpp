// SPDX-License-Identifier: BSD-3-Clause
// The shapes of the values in a status, for code that walks its table of fields.
#pragma once

#include <type_traits>
#include <vector>

#include "core/client/status_fields_of_mirror.hpp"

namespace caisson::client::status_table {

template <class T>
concept Optional = std::is_same_v<T, std::optional<typename T::value_type>>;
template <class T>
concept List = std::is_same_v<T, std::vector<typename T::value_type>>;
// A number with a type of its own, such as Position.
template <class T>
concept Wrapped = std::is_integral_v<decltype(T::value)>;
// It has rows in the table.
template <class T>
concept Record = requires {
  fields(Of<T>(), nullptr);
};

}  // namespace caisson::client::status_table
