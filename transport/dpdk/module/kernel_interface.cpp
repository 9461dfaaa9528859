// SPDX-License-Identifier: BSD-3-Clause
#include "transport/dpdk/module/kernel_interface.hpp"

#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <netpacket/packet.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstring>
#include <optional>
#include <utility>

namespace caisson::transport::dpdk {

namespace {

std::optional<ifreq> ask_interface(int fd, const std::string& name, unsigned long question,
                                   void* data = nullptr) {
  ifreq request{};
  if (name.size() >= sizeof request.ifr_name) return std::nullopt;
  name.copy(request.ifr_name, name.size());
  request.ifr_data = static_cast<char*>(data);
  return ::ioctl(fd, question, &request) == 0 ? std::optional(request) : std::nullopt;
}

}  // namespace

KernelInterface::KernelInterface(std::string name)
    : name_(std::move(name)), ask_fd_(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0)) {}

KernelInterface::~KernelInterface() {
  for (const int fd : {ask_fd_, mark_fd_}) {
    if (fd >= 0) ::close(fd);
  }
}

int KernelInterface::index() const {
  return ask_interface(ask_fd_, name_, SIOCGIFINDEX).value_or(ifreq{}).ifr_ifindex;
}

uint64_t KernelInterface::mac() const {
  const ifreq answer = ask_interface(ask_fd_, name_, SIOCGIFHWADDR).value_or(ifreq{});
  uint64_t mac = 0;
  std::memcpy(&mac, answer.ifr_hwaddr.sa_data, 6);
  return mac;
}

void KernelInterface::mark() {
  if (mark_fd_ < 0) mark_fd_ = ::socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
  sockaddr_ll address{};
  address.sll_family = AF_PACKET;
  address.sll_ifindex = index();
  // NOLINTNEXTLINE(bugprone-unused-return-value): on a failure the interface counts as replaced
  (void)::bind(mark_fd_, reinterpret_cast<sockaddr*>(&address), sizeof address);
  marked_mac_ = mac();
}

KernelInterface::State KernelInterface::state() const {
  const auto flags = ask_interface(ask_fd_, name_, SIOCGIFFLAGS);
  if (!flags) return {};
  State state;
  state.exists = true;
  state.up = (flags->ifr_flags & IFF_UP) != 0;
  state.promiscuous = (flags->ifr_flags & IFF_PROMISC) != 0;
  // The flag follows the carrier up to a second late (net/core/link_watch.c).
  ethtool_value link{ETHTOOL_GLINK, 0};
  state.has_carrier = ask_interface(ask_fd_, name_, SIOCETHTOOL, &link)
                          ? link.data != 0
                          : (flags->ifr_flags & IFF_RUNNING) != 0;
  const auto mtu = ask_interface(ask_fd_, name_, SIOCGIFMTU);
  state.mtu = mtu ? static_cast<uint32_t>(mtu->ifr_mtu) : 0;
  sockaddr_ll marked{};
  socklen_t bytes = sizeof marked;
  (void)::getsockname(mark_fd_, reinterpret_cast<sockaddr*>(&marked), &bytes);
  state.replaced = marked.sll_ifindex != index() || mac() != marked_mac_;
  return state;
}

}  // namespace caisson::transport::dpdk
