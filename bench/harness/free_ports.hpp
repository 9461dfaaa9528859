// SPDX-License-Identifier: BSD-3-Clause
// Ports for the nodes of one process. It needs the public interface alone.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>
#include <span>
#include <vector>

#include "caisson/types.hpp"

namespace caisson::bench {

// Fills `ports` with different ports of 127.0.0.1 that are free just now.
inline Result<void> choose_free_ports(std::span<uint16_t> ports) {
  std::vector<int> sockets;
  bool bound = true;
  for (uint16_t& port : ports) {
    const int fd = sockets.emplace_back(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    sockaddr_in address{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
    socklen_t bytes = sizeof address;
    auto* const general = reinterpret_cast<sockaddr*>(&address);
    bound = bound && fd >= 0 && ::bind(fd, general, bytes) == 0 &&
            ::getsockname(fd, general, &bytes) == 0;
    port = ntohs(address.sin_port);
  }
  for (const int fd : sockets) {
    if (fd >= 0) ::close(fd);
  }
  if (!bound) return fail(Code::io, "no port of 127.0.0.1 can be bound. Bring loopback up");
  return {};
}

}  // namespace caisson::bench
