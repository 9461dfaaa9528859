// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/encoding.hpp"

#include <openssl/evp.h>

#include <algorithm>

#include "core/config/utf8.hpp"

namespace caisson::tools {

namespace {

constexpr char kHex[] = "0123456789abcdef";
constexpr char kBase64[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

}  // namespace

std::string to_base64(std::span<const std::byte> bytes) {
  std::string text((bytes.size() + 2) / 3 * 4, '\0');  // OpenSSL also writes the terminating zero
  EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                  reinterpret_cast<const unsigned char*>(bytes.data()),
                  static_cast<int>(bytes.size()));
  return text;
}

Result<std::vector<std::byte>> from_base64(std::string_view text) {
  while (!text.empty() && (text.back() == '\n' || text.back() == '\r')) text.remove_suffix(1);
  const size_t padding = text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0;
  // OpenSSL would pass over blanks, and take a '=' anywhere.
  const bool plain =
      text.substr(0, text.size() - padding).find_first_not_of(kBase64) == std::string_view::npos;
  std::vector<std::byte> bytes(text.size() / 4 * 3);
  if (!plain || text.size() % 4 != 0 ||
      EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()),
                      reinterpret_cast<const unsigned char*>(text.data()),
                      static_cast<int>(text.size())) < 0)
    return fail(Code::invalid, "that is no base64");
  bytes.resize(bytes.size() - padding);
  return bytes;
}

std::string printable(std::span<const std::byte> bytes, size_t bytes_max) {
  std::string text;
  for (const std::byte byte : bytes.first(std::min(bytes.size(), bytes_max))) {
    const auto c = std::to_integer<unsigned char>(byte);
    if (c >= 0x20 && c < 0x7f && c != '\\') {
      text.push_back(static_cast<char>(c));
    } else if (c == '\n') {
      text += "\\n";
    } else if (c == '\\') {
      text += "\\\\";
    } else {
      text += std::string("\\x") + kHex[c >> 4] + kHex[c & 15];
    }
  }
  if (bytes.size() > bytes_max) text += " …";
  return text;
}

void add_payload(Json& object, std::span<const std::byte> payload) {
  const std::string_view text(reinterpret_cast<const char*>(payload.data()), payload.size());
  if (config::is_utf8(text)) {
    object["payload"] = text;
  } else {
    object["payload_base64"] = to_base64(payload);
  }
}

void add_line(Json& object, std::span<const std::byte> payload, Framing framing) {
  const Line line = framing == Framing::lines ? line_of(payload) : Line{payload};
  object["payload_bytes"] = line.bytes.size();
  if (!line.terminated) object["unterminated"] = true;
  add_payload(object, line.bytes);
}

}  // namespace caisson::tools
