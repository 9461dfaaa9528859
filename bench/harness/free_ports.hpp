// SPDX-License-Identifier: BSD-3-Clause
// Ports for the nodes of one process. It needs the public interface alone.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>
#include <random>
#include <span>
#include <vector>

#include "caisson/types.hpp"

namespace caisson::bench {

// Fills `ports` with different ports of 127.0.0.1 that are free just now. They lie below those that
// the kernel hands out, or the connections of a node could take the port of one that opens later.
inline Result<void> choose_free_ports(std::span<uint16_t> ports) {
  constexpr int kAttempts = 1000;
  std::random_device random;
  std::uniform_int_distribution<uint16_t> candidates(20'000, 31'999);
  std::vector<int> sockets;
  for (int attempt = 0; attempt < kAttempts && sockets.size() < ports.size(); ++attempt) {
    const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) break;
    const uint16_t port = candidates(random);
    const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
    if (::bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
      ::close(fd);
      continue;
    }
    ports[sockets.size()] = port;
    sockets.push_back(fd);
  }
  for (const int fd : sockets) ::close(fd);
  if (sockets.size() < ports.size())
    return fail(Code::io, "no port of 127.0.0.1 can be bound. Bring loopback up");
  return {};
}

}  // namespace caisson::bench
