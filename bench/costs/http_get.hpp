// SPDX-License-Identifier: BSD-3-Clause
// One request of HTTP/1.0 to a port on loopback.
#pragma once

#include <cstdint>
#include <string>

#include "caisson/types.hpp"

namespace caisson::bench {

struct HttpReply {
  int status = 0;
  std::string head;
  std::string body;
};

// io: the port is closed, or gives no answer of HTTP in time.
Result<HttpReply> http_get(uint16_t port, const std::string& path);

}  // namespace caisson::bench
