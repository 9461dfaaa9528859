// SPDX-License-Identifier: BSD-3-Clause
#include "tools/map_text.hpp"

#include "core/config/utf8.hpp"
#include "tools/shared/encoding.hpp"

namespace caisson::tools {

std::string as_field(std::string_view bytes) {
  const bool utf8 = engine::is_utf8(bytes);
  std::string text;
  for (const char& each : bytes) {
    if (utf8 && static_cast<unsigned char>(each) >= 0x80) {
      text += each;
    } else {
      text += printable(std::as_bytes(std::span(&each, 1)), 1);
    }
  }
  return text;
}

void add_bytes_field(Json& object, const std::string& name, std::string_view bytes) {
  if (engine::is_utf8(bytes)) {
    object[name] = bytes;
  } else {
    object[name + "_base64"] = to_base64(std::as_bytes(std::span(bytes)));
  }
}

}  // namespace caisson::tools
