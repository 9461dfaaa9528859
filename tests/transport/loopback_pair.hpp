// SPDX-License-Identifier: BSD-3-Clause
// The two ends of a TCP connection on loopback.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>
#include <memory>
#include <system_error>

#include "transport/open_socket.hpp"

namespace caisson::transport::testing {

struct LoopbackPair {
  LoopbackPair() {
    const OpenSocket listener(open());
    sockaddr_in address{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
    auto* const general = reinterpret_cast<sockaddr*>(&address);
    socklen_t bytes = sizeof address;
    checked(::bind(listener.fd, general, bytes));
    checked(::listen(listener.fd, 1));
    checked(::getsockname(listener.fd, general, &bytes));
    dialled = std::make_unique<OpenSocket>(open());
    checked(::connect(dialled->fd, general, bytes));
    accepted = std::make_unique<OpenSocket>(
        checked(::accept4(listener.fd, nullptr, nullptr, SOCK_CLOEXEC)));
  }

  std::unique_ptr<OpenSocket> dialled, accepted;

 private:
  static int checked(int result) {
    if (result < 0) throw std::system_error(errno, std::system_category(), "loopback");
    return result;
  }
  static int open() { return checked(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)); }
};

}  // namespace caisson::transport::testing
