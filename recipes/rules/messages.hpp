// SPDX-License-Identifier: BSD-3-Clause
// Shared parts of the recipes' error messages.
#pragma once

#include "caisson/recipes/state_machine.hpp"

namespace caisson::recipes {

inline tl::unexpected<Error> malformed(std::string_view recipe) {
  return fail(Code::invalid, "the command is none that " + std::string(recipe) +
                                 " knows: send commands through its handle");
}

// A name of the user's, for a message. Any bytes stay printable.
inline std::string quote(std::string_view name) {
  constexpr size_t kShownMax = 64;
  std::string text = "'";
  for (const char each : name.substr(0, kShownMax)) {
    const auto byte = static_cast<uint8_t>(each);
    const bool c1_control = text.back() == '\xc2' && byte >= 0x80 && byte < 0xa0;
    if (c1_control) text.pop_back();
    text += c1_control || byte < 0x20 || byte == 0x7f ? '?' : each;
  }
  return text + (name.size() > kShownMax ? "...'" : "'");
}

}  // namespace caisson::recipes
