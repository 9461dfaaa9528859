// SPDX-License-Identifier: BSD-3-Clause
// IPv4 addresses as a configuration writes them. The numbers are in the processor's byte order.
#pragma once

#include <arpa/inet.h>

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>

namespace caisson::transport {

// "10.0.0.1". Empty: no address that a single host can have.
inline std::optional<uint32_t> parse_ipv4(const std::string& text) {
  in_addr parsed{};
  if (text.contains('\0') || inet_pton(AF_INET, text.c_str(), &parsed) != 1) return std::nullopt;
  const uint32_t address = ntohl(parsed.s_addr);
  return address >> 24 != 0 && address >> 24 < 224 ? std::optional(address) : std::nullopt;
}

struct Ipv4Interface {
  uint32_t address = 0;
  uint32_t mask = 0;
  bool in_subnet(uint32_t other) const { return ((address ^ other) & mask) == 0; }
};

// "10.0.0.1/24". Without a prefix length, every address is in the subnet.
inline std::optional<Ipv4Interface> parse_ipv4_interface(const std::string& text) {
  const size_t slash = text.find('/');
  const auto address = parse_ipv4(text.substr(0, slash));
  if (!address) return std::nullopt;
  unsigned bits = 0;
  if (slash != std::string::npos) {
    const char* const end = text.data() + text.size();
    const auto read = std::from_chars(text.data() + slash + 1, end, bits);
    if (read.ec != std::errc{} || read.ptr != end || bits > 32) return std::nullopt;
  }
  return Ipv4Interface{*address, static_cast<uint32_t>(~(uint64_t{0xffffffff} >> bits))};
}

}  // namespace caisson::transport
