// SPDX-License-Identifier: BSD-3-Clause
// Network addresses as people write and read them.
#pragma once

#include <cstdint>
#include <string>

#include "base/text.hpp"

namespace caisson::config {

// "host:port". An IPv6 address stands in brackets, because its port could not be told apart
// otherwise.
inline std::string address_text(const std::string& host, uint16_t port) {
  const bool ipv6 = host.contains(':');
  return formatted("{}:{}", ipv6 ? '[' + host + ']' : host, port);
}

// Removes the brackets around an IPv6 address. People copy them together with the address.
inline std::string plain_host(const std::string& host) {
  const bool bracketed =
      host.size() > 2 && host.front() == '[' && host.back() == ']' && host.contains(':');
  return bracketed ? host.substr(1, host.size() - 2) : host;
}

}  // namespace caisson::config
