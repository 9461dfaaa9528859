// SPDX-License-Identifier: BSD-3-Clause
#include "bench/mirrors/far_link.hpp"

#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <deque>
#include <random>
#include <system_error>
#include <tuple>

#include "base/clock.hpp"

namespace caisson::bench {

Result<int> open_tun(const std::string& name) {
  const int fd = ::open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
  ifreq request{};
  request.ifr_flags = IFF_TUN | IFF_NO_PI;
  name.copy(request.ifr_name, IFNAMSIZ - 1);
  if (fd >= 0 && ioctl(fd, TUNSETIFF, &request) == 0) return fd;
  const std::string why = std::generic_category().message(errno);
  if (fd >= 0) ::close(fd);
  return fail(Code::unsupported, "no tun device can be made (" + why +
                                     "): load the module tun, and allow access to /dev/net/tun");
}

FarLink::FarLink(std::array<int, 2> ends, const Quality& quality)
    : ends_(ends), quality_(quality), thread_([this](const std::stop_token& stop) { run(stop); }) {}

FarLink::~FarLink() {
  thread_ = {};
  for (const int fd : ends_) ::close(fd);
}

void FarLink::run(const std::stop_token& stop) {
  constexpr uint64_t kStopLookNs = 100'000'000;
  struct Packet {
    uint64_t due_ns;
    int to;
    std::string bytes;
  };
  std::deque<Packet> on_the_way;
  std::mt19937 chance(std::random_device{}());
  std::bernoulli_distribution is_lost(quality_.loss);
  std::string buffer(UINT16_MAX, '\0');
  while (!stop.stop_requested()) {
    const uint64_t now_ns = monotonic_ns();
    for (; !on_the_way.empty() && on_the_way.front().due_ns <= now_ns; on_the_way.pop_front()) {
      const Packet& packet = on_the_way.front();
      if (!cut_) std::ignore = ::write(packet.to, packet.bytes.data(), packet.bytes.size());
    }
    const uint64_t wait_ns = on_the_way.empty() ? kStopLookNs : on_the_way.front().due_ns - now_ns;
    const timespec timeout{0, static_cast<long>(std::min(wait_ns, kStopLookNs))};
    std::array<pollfd, 2> polled{{{ends_[0], POLLIN, 0}, {ends_[1], POLLIN, 0}}};
    if (::ppoll(polled.data(), polled.size(), &timeout, nullptr) <= 0) continue;
    for (size_t end = 0; end < ends_.size(); ++end) {
      const ssize_t got =
          polled[end].revents != 0 ? ::read(ends_[end], buffer.data(), buffer.size()) : 0;
      if (got <= 0 || cut_) continue;
      if (is_lost(chance)) {
        ++lost_;
      } else {
        on_the_way.push_back({monotonic_ns() + quality_.delay_ns, ends_[1 - end],
                              buffer.substr(0, static_cast<size_t>(got))});
      }
    }
  }
}

}  // namespace caisson::bench
