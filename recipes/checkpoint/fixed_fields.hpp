// SPDX-License-Identifier: BSD-3-Clause
// Writes and reads the fields of fixed width in the formats of checkpoints.
#pragma once

#include <cstring>
#include <string>
#include <string_view>

#include "base/text.hpp"

namespace caisson::recipes {
inline namespace checkpoint {

template <class T>
void put_field(const T& value, std::string& out) {
  out.append(reinterpret_cast<const char*>(&value), sizeof value);
}

template <class T>
bool take_field(std::string_view& bytes, T& value) {
  if (bytes.size() < sizeof value) return false;
  std::memcpy(&value, bytes.data(), sizeof value);
  bytes.remove_prefix(sizeof value);
  return true;
}

inline tl::unexpected<Error> other_version(uint8_t version, uint8_t newest) {
  return fail(
      Code::wrong_version,
      formatted("has format {}, and the newest that this program reads is {}", version, newest));
}

}  // namespace checkpoint
}  // namespace caisson::recipes
