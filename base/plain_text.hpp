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
  // UTF-8 has two bytes for each of U+0080 to U+009F.
  for (size_t at = 0; at + 1 < kept.size(); ++at) {
    if (kept[at] == '\xc2' && (kept[at + 1] & 0xe0) == 0x80) kept.replace(at, 2, 1, '?');
  }
  return kept;
}

}  // namespace caisson
