// SPDX-License-Identifier: BSD-3-Clause
// Carries the frames of one poller as UDP packets. Poller n of a node receives at its first UDP
// port plus n. A packet that arrives in the queue of another poller is handed over.
#pragma once

#include "transport/dpdk/module/arp_table.hpp"
#include "transport/dpdk/module/port.hpp"
#include "transport/dpdk/packet_format.hpp"
#include "transport/ipv4.hpp"

namespace caisson::transport::dpdk {

// The parts that the carriers of one node share. All but the table are constant while pollers run.
struct Network {
  DpdkOptions options;
  Ipv4Interface own;
  uint32_t gateway = 0;  // 0: none
  rte_mempool* pool = nullptr;
  std::vector<std::unique_ptr<Port>> ports;
  std::vector<rte_ring*> handed_over;  // by poller; empty if there is only one
  ArpTable arp;
};

class UdpCarrier final : public message::Carrier {
 public:
  UdpCarrier(Network& network, uint32_t poller);
  ~UdpCarrier() override;  // Thread: the Runtime's.
  UdpCarrier(const UdpCarrier&) = delete;
  UdpCarrier& operator=(const UdpCarrier&) = delete;

  uint64_t address() const override { return uint64_t{network_.own.address} << 16 | udp_port_; }
  size_t frame_bytes_max() const override { return network_.options.mtu - kIpUdpBytes; }
  std::byte* reserve(message::Destination to, size_t frame_bytes) override;
  void flush() override;
  size_t receive(std::span<message::Bytes, message::kBurstFrames> out) override;

 private:
  struct Burst {
    std::array<rte_mbuf*, message::kBurstFrames> packets{};
    uint32_t count = 0;
  };
  Host self(uint16_t port) const {
    return {network_.ports[port]->mac(), network_.own.address, udp_port_};
  }
  std::byte* add_packet(uint16_t port, size_t bytes);
  void send(uint16_t port);
  std::optional<message::Bytes> sort(rte_mbuf* buffer, uint16_t port);
  void take_arp(const Packet& packet, uint16_t port);
  void note_if_cut(message::Bytes bytes, uint16_t port);

  Network& network_;
  const uint32_t poller_;
  const uint16_t udp_port_;
  const uint16_t port_count_;
  const uint64_t ticks_per_ms_;
  uint64_t now_ms_ = 0;
  std::vector<Burst> unsent_;  // by port
  Burst lent_;                 // the packets of the last receive()
  uint16_t source_ = 0;        // the port that was read last; port_count_: the packets handed over
};

}  // namespace caisson::transport::dpdk
