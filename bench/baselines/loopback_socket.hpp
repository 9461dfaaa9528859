// SPDX-License-Identifier: BSD-3-Clause
// The socket of the bare loops that the benchmarks compare caisson with.
#pragma once

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>

namespace caisson::bench {

inline constexpr int kPeerPatienceMs = 30'000;

// A TCP socket on loopback.
class LoopbackSocket {
 public:
  explicit LoopbackSocket(int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) : fd_(fd) {
    const int on = 1;
    setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    epoll_event readable{EPOLLIN, {}};
    epoll_ctl(epoll_, EPOLL_CTL_ADD, fd_, &readable);
  }
  ~LoopbackSocket() {
    close(fd_);
    close(epoll_);
  }
  LoopbackSocket(const LoopbackSocket&) = delete;
  LoopbackSocket& operator=(const LoopbackSocket&) = delete;

  int fd() const { return fd_; }
  // Returns the port; 0: failed.
  uint16_t listen_anywhere() const {
    sockaddr_in address = address_of(0);
    socklen_t length = sizeof address;
    auto* const any = reinterpret_cast<sockaddr*>(&address);
    return bind(fd_, any, length) == 0 && listen(fd_, 1) == 0 && getsockname(fd_, any, &length) == 0
               ? ntohs(address.sin_port)
               : 0;
  }
  bool connect_to(uint16_t port) const {
    const sockaddr_in address = address_of(port);
    return connect(fd_, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0;
  }
  bool await_bytes() const {
    epoll_event event{};
    return epoll_wait(epoll_, &event, 1, kPeerPatienceMs) == 1;
  }

 private:
  static sockaddr_in address_of(uint16_t port) {
    return {AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
  }
  const int fd_;
  const int epoll_ = epoll_create1(EPOLL_CLOEXEC);
};

}  // namespace caisson::bench
