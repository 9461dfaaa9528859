// SPDX-License-Identifier: BSD-3-Clause
// The kernel's interface below a port of net_af_packet or net_af_xdp. Their link is always up for
// DPDK (eth_link_update), so the kernel has to be asked. Thread: the Runtime's.
#pragma once

#include <cstdint>
#include <string>

namespace caisson::transport::dpdk {

class KernelInterface {
 public:
  struct State {
    bool exists = false;
    bool up = false;
    bool has_carrier = false;
    bool promiscuous = false;
    // Since mark(), it has been made again, or has got another Ethernet address.
    bool replaced = false;
    uint32_t mtu = 0;
  };

  explicit KernelInterface(std::string name);
  ~KernelInterface();
  KernelInterface(const KernelInterface&) = delete;
  KernelInterface& operator=(const KernelInterface&) = delete;

  const std::string& name() const { return name_; }
  State state() const;
  // Remembers the interface that has the name now.
  void mark();

 private:
  int index() const;
  uint64_t mac() const;

  const std::string name_;
  const int ask_fd_;
  // A packet socket that receives nothing. The kernel unbinds it when the interface is deleted
  // (packet_notifier in net/packet/af_packet.c), even if the next one gets the same index.
  int mark_fd_ = -1;
  uint64_t marked_mac_ = 0;
};

}  // namespace caisson::transport::dpdk
