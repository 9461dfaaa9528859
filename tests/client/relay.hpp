// SPDX-License-Identifier: BSD-3-Clause
// A TCP relay on loopback. It can limit the rate, delay new connections, or forget its open
// connections silently.
#pragma once

#include <arpa/inet.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <list>
#include <stdexcept>
#include <thread>

namespace caisson::engine_test {

class Relay {
 public:
  Relay() : listener_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address = loopback(0);
    socklen_t size = sizeof address;
    auto* const any = reinterpret_cast<sockaddr*>(&address);
    if (::bind(listener_, any, size) != 0 || ::listen(listener_, 16) != 0 ||
        ::getsockname(listener_, any, &size) != 0)
      throw std::runtime_error("the relay cannot listen");
    port_ = ntohs(address.sin_port);
    acceptor_ = std::thread([this] { accept_all(); });
  }
  ~Relay() {
    ::shutdown(listener_, SHUT_RDWR);
    acceptor_.join();
    for (const int each : sockets_) ::shutdown(each, SHUT_RDWR);
    for (std::thread& each : carriers_) each.join();
    for (const int each : sockets_) ::close(each);
    ::close(listener_);
  }
  Relay(const Relay&) = delete;
  Relay& operator=(const Relay&) = delete;

  uint16_t port() const { return port_; }
  void aim_at(uint16_t port) { target_ = port; }
  void limit(uint64_t bytes_per_s) { bytes_per_s_ = bytes_per_s; }  // of each connection
  void forget() { ++age_; }
  void delay(int ms) { delay_ms_ = ms; }  // a new connection reaches the target so much later
  int accepted() const { return accepted_; }

 private:
  static sockaddr_in loopback(uint16_t port) {
    return {AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
  }

  void accept_all() {
    for (int near = 0; (near = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC)) >= 0;) {
      ++accepted_;
      const int far = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
      sockets_.insert(sockets_.end(), {near, far});
      carriers_.emplace_back([=, this, age = age_.load()] { join(near, far, age); });
    }
  }

  void join(int near, int far, int age) const {
    pollfd hangs_up{near, POLLRDHUP, 0};
    const sockaddr_in address = loopback(target_);
    if (::poll(&hangs_up, 1, delay_ms_) > 0 ||
        ::connect(far, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
      ::shutdown(near, SHUT_RDWR);
      return;
    }
    const std::jthread back([&] { carry(far, near, age); });
    carry(near, far, age);
  }

  void carry(int from, int to, int age) const {
    std::array<char, 4096> piece{};
    for (ssize_t got = 0; (got = ::recv(from, piece.data(), piece.size(), 0)) > 0;) {
      const auto bytes = static_cast<size_t>(got);
      if (age != age_) continue;
      if (::send(to, piece.data(), bytes, MSG_NOSIGNAL) != got) break;
      if (const uint64_t rate = bytes_per_s_; rate != 0)
        std::this_thread::sleep_for(std::chrono::microseconds(bytes * 1'000'000 / rate));
    }
    if (age == age_) ::shutdown(to, SHUT_RDWR);
  }

  const int listener_;
  uint16_t port_ = 0;
  std::atomic<uint16_t> target_{0};
  std::atomic<uint64_t> bytes_per_s_{0};
  std::atomic<int> age_{0};
  std::atomic<int> delay_ms_{0};
  std::atomic<int> accepted_{0};
  std::list<int> sockets_;  // these two belong to the acceptor until it has ended
  std::list<std::thread> carriers_;
  std::thread acceptor_;
};

}  // namespace caisson::engine_test
