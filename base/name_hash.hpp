// SPDX-License-Identifier: BSD-3-Clause
// A hash of names that is the same on every machine, and in every release.
#pragma once

#include <cstdint>
#include <string_view>

namespace caisson {

// FNV-1a with 64 bits.
constexpr uint64_t hash_of_name(std::string_view name) {
  uint64_t hash = 0xcbf29ce484222325U;
  for (const char c : name) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3U;
  return hash;
}

}  // namespace caisson
