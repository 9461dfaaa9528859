// SPDX-License-Identifier: BSD-3-Clause
#include "tools/recipes/map_text.hpp"

#include <charconv>

#include "core/config/utf8.hpp"
#include "tools/shared/encoding.hpp"

namespace caisson::tools {

std::string as_field(std::string_view bytes) {
  const bool utf8 = config::is_utf8(bytes);
  std::string text;
  for (size_t at = 0; at < bytes.size(); ++at) {
    // The control characters U+0080 to U+009F have two bytes.
    if (utf8 && bytes[at] == '\xc2' && static_cast<unsigned char>(bytes[at + 1]) < 0xa0) {
      text += printable(std::as_bytes(std::span<const char>(bytes.substr(at++, 2))), 2);
    } else if (utf8 && static_cast<unsigned char>(bytes[at]) >= 0x80) {
      text += bytes[at];
    } else {
      text += printable(std::as_bytes(std::span<const char>(bytes.substr(at, 1))), 1);
    }
  }
  return text;
}

bool restore_field(std::string& text) {
  std::string bytes;
  for (std::string_view rest = text; !rest.empty();) {
    uint8_t byte = 0;
    if (rest[0] != '\\') {
      bytes += rest[0];
      rest.remove_prefix(1);
    } else if (rest.starts_with("\\n") || rest.starts_with(R"(\\)")) {
      bytes += rest[1] == 'n' ? '\n' : '\\';
      rest.remove_prefix(2);
    } else if (rest.starts_with("\\x") && rest.size() >= 4 &&
               std::from_chars(rest.data() + 2, rest.data() + 4, byte, 16).ptr == rest.data() + 4) {
      bytes += static_cast<char>(byte);
      rest.remove_prefix(4);
    } else {
      return false;
    }
  }
  text = std::move(bytes);
  return true;
}

void add_escaped(CLI::App* command, bool& escaped) {
  command->add_flag("--escaped", escaped,
                    R"(take names, keys and values as `map list` prints them: \\, \n, \x00)");
}

void add_bytes_field(Json& object, const std::string& name, std::string_view bytes) {
  if (config::is_utf8(bytes)) {
    object[name] = bytes;
  } else {
    object[name + "_base64"] = to_base64(std::as_bytes(std::span(bytes)));
  }
}

}  // namespace caisson::tools
