// SPDX-License-Identifier: BSD-3-Clause
// Text from elsewhere, made fit for a terminal.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

namespace caisson {

// The first `bytes_max` bytes, with '?' in place of each control character.
inline std::string plain_text(std::string_view text, size_t bytes_max = std::string::npos) {
  std::string kept(text.substr(0, bytes_max));
  std::ranges::replace_if(
      kept, [](unsigned char c) { return c < 0x20 || c == 0x7f; }, '?');
  return kept;
}

}  // namespace caisson
