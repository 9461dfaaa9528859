// SPDX-License-Identifier: BSD-3-Clause
// One request of HTTP/1.0 to a port on loopback.
#pragma once

#include <array>
#include <charconv>
#include <cstdint>
#include <string>

#include "base/text.hpp"
#include "bench/baselines/loopback_socket.hpp"
#include "caisson/types.hpp"

namespace caisson::bench {

struct HttpReply {
  int status = 0;
  std::string head;
  std::string body;
};

// io: the port is closed, or gives no answer of HTTP in time.
inline Result<HttpReply> http_get(uint16_t port, const std::string& path) {
  const LoopbackSocket socket;
  const std::string request = "GET " + path + " HTTP/1.0\r\n\r\n";
  std::string text;
  ssize_t got = socket.connect_to(port)
                    ? send(socket.fd(), request.data(), request.size(), MSG_NOSIGNAL)
                    : -1;
  for (std::array<char, 65'536> piece; got > 0 && socket.await_bytes();) {
    got = recv(socket.fd(), piece.data(), piece.size(), 0);
    if (got > 0) text.append(piece.data(), static_cast<size_t>(got));
  }
  const size_t head_end = text.find("\r\n\r\n");
  const size_t status_at = text.find(' ');
  if (got != 0 || head_end == std::string::npos || status_at > head_end)
    return fail(Code::io, formatted("port {} of 127.0.0.1 gives no answer to GET {}", port, path));
  HttpReply reply{0, text.substr(0, head_end), text.substr(head_end + 4)};
  std::from_chars(&text[status_at + 1], &text[head_end], reply.status);
  return reply;
}

}  // namespace caisson::bench
