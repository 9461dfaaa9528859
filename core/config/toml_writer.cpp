// SPDX-License-Identifier: BSD-3-Clause
#include "core/config/toml_writer.hpp"

#include "core/config/config.hpp"

namespace caisson::config {

// A TOML basic string.
std::string toml_string(std::string_view text) {
  static constexpr char kDigits[] = "0123456789abcdef";
  std::string out = "\"";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') {
      out += '\\';
      out += c;
    } else if (byte < 0x20 || byte == 0x7f) {
      out += "\\u00";
      out += kDigits[byte >> 4];
      out += kDigits[byte & 15];
    } else {
      out += c;
    }
  }
  return out + '"';
}

std::string toml_bytes(uint64_t bytes) {
  return bytes % kKiB == 0 && bytes != 0 ? toml_string(bytes_text(bytes)) : std::to_string(bytes);
}

std::string toml_words(const std::vector<std::string>& words) {
  std::string list;
  for (const std::string& word : words) list += (list.empty() ? "[" : ", ") + toml_string(word);
  return list.empty() ? list : list + "]";
}

}  // namespace caisson::config
