// SPDX-License-Identifier: BSD-3-Clause
#include "transport/dpdk/module/udp_carrier.hpp"

#include <rte_cycles.h>
#include <rte_lcore.h>

#include <algorithm>

namespace caisson::transport::dpdk {

namespace {

// Gives a thread its own cache of packet buffers. Without one it is slower, and still correct.
class KnownThread {
 public:
  KnownThread() : registered_(rte_lcore_id() == LCORE_ID_ANY && rte_thread_register() == 0) {}
  ~KnownThread() {
    if (registered_) rte_thread_unregister();
  }
  KnownThread(const KnownThread&) = delete;
  KnownThread& operator=(const KnownThread&) = delete;

 private:
  const bool registered_;
};

}  // namespace

UdpCarrier::UdpCarrier(Network& network, uint32_t poller)
    : network_(network),
      poller_(poller),
      udp_port_(static_cast<uint16_t>(network.options.udp_port + poller)),
      port_count_(static_cast<uint16_t>(network.ports.size())),
      ticks_per_ms_(rte_get_tsc_hz() / 1000),
      unsent_(port_count_) {}

UdpCarrier::~UdpCarrier() {
  rte_pktmbuf_free_bulk(lent_.packets.data(), lent_.count);
  for (Burst& burst : unsent_) rte_pktmbuf_free_bulk(burst.packets.data(), burst.count);
}

std::byte* UdpCarrier::add_packet(uint16_t port, size_t bytes) {
  Burst& burst = unsent_[port];
  if (burst.count == burst.packets.size()) send(port);
  if (burst.count == burst.packets.size()) return nullptr;
  rte_mbuf* const buffer = rte_pktmbuf_alloc(network_.pool);
  if (buffer == nullptr) return nullptr;
  burst.packets[burst.count++] = buffer;
  return reinterpret_cast<std::byte*>(rte_pktmbuf_append(buffer, static_cast<uint16_t>(bytes)));
}

std::byte* UdpCarrier::reserve(message::Destination to, size_t frame_bytes) {
  if (frame_bytes > frame_bytes_max()) return nullptr;
  const auto ip = static_cast<uint32_t>(to.address >> 16);
  const uint32_t next_hop =
      network_.gateway == 0 || network_.own.in_subnet(ip) ? ip : network_.gateway;
  const ArpTable::Way way = network_.arp.find(to.node, next_hop, now_ms_);
  for (uint16_t port = 0; way.ask && port < port_count_; ++port) {
    if (std::byte* const out = add_packet(port, kArpPacketBytes))
      write_arp(out, self(port), {kBroadcastMac, next_hop});
  }
  std::byte* const out =
      way.mac != 0 ? add_packet(way.port, kUdpHeadersBytes + frame_bytes) : nullptr;
  if (out == nullptr) return nullptr;
  write_udp_headers(out, self(way.port), {way.mac, ip, static_cast<uint16_t>(to.address)},
                    static_cast<uint8_t>(network_.options.traffic_class), frame_bytes);
  return out + kUdpHeadersBytes;
}

// Packets that the queue does not take stay for the next call.
void UdpCarrier::send(uint16_t port) {
  Burst& burst = unsent_[port];
  if (burst.count == 0) return;
  const auto packets = std::span(burst.packets).first(burst.count);
  const uint16_t sent = network_.ports[port]->send(poller_, packets);
  std::shift_left(packets.begin(), packets.end(), sent);
  burst.count -= sent;
}

void UdpCarrier::flush() {
  for (uint16_t port = 0; port < port_count_; ++port) send(port);
  now_ms_ = rte_rdtsc() / ticks_per_ms_;  // here, because it then delays no packet
}

void UdpCarrier::take_arp(const Packet& packet, uint16_t port) {
  if (packet.from.ip == network_.own.address) {
    const auto is_sender = [&](const auto& own) { return own->has_had_mac(packet.from.mac); };
    if (std::ranges::none_of(network_.ports, is_sender))
      network_.ports[port]->note_rival(packet.from.mac);
    return;
  }
  if (packet.to.ip != network_.own.address) return;
  network_.arp.learn(packet.from.ip, packet.from.mac, port);
  const bool asks = packet.kind == Packet::Kind::arp_request;
  if (std::byte* const out = asks ? add_packet(port, kArpPacketBytes) : nullptr)
    write_arp(out, self(port), packet.from);
}

// Only a packet that a peer may have sent counts.
void UdpCarrier::note_if_cut(message::Bytes bytes, uint16_t port) {
  const auto cut = decode_cut_packet(bytes);
  if (!cut || cut->to.ip != network_.own.address || cut->ip_bytes > network_.options.mtu) return;
  const uint32_t poller = uint32_t{cut->to.udp_port} - network_.options.udp_port;
  if (poller == 0 || poller < network_.handed_over.size())
    network_.ports[port]->note_cut(bytes.size() - kEthernetBytes);
}

// Returns the frame in a packet for this poller. Every other packet is handed over or freed.
std::optional<message::Bytes> UdpCarrier::sort(rte_mbuf* buffer, uint16_t port) {
  // A driver may chain buffers although the first has room for the packet (gve_rx_queue_setup). If
  // they cannot be joined, the packet counts as cut.
  (void)rte_pktmbuf_linearize(buffer);
  const message::Bytes bytes{rte_pktmbuf_mtod(buffer, const std::byte*), buffer->data_len};
  const auto packet = decode_packet(bytes);
  if (!packet) {
    note_if_cut(bytes, port);
  } else if (packet->kind != Packet::Kind::udp) {
    take_arp(*packet, port);
  } else if (packet->to.ip == network_.own.address) {
    if (packet->to.udp_port == udp_port_) return packet->payload;
    const uint32_t poller = uint32_t{packet->to.udp_port} - network_.options.udp_port;
    if (poller < network_.handed_over.size() &&
        rte_ring_enqueue(network_.handed_over[poller], buffer) == 0) {
      return std::nullopt;
    }
  }
  rte_pktmbuf_free(buffer);
  return std::nullopt;
}

// Reads the sources in turn, each with a whole burst, because vector drivers round a smaller one
// down.
size_t UdpCarrier::receive(std::span<message::Bytes, message::kBurstFrames> out) {
  thread_local const KnownThread known;
  if (lent_.count != 0) rte_pktmbuf_free_bulk(lent_.packets.data(), std::exchange(lent_.count, 0));
  const uint32_t sources = port_count_ + (network_.handed_over.empty() ? 0u : 1u);
  for (uint32_t i = 0; i < sources && lent_.count == 0; ++i) {
    if (++source_ >= sources) source_ = 0;
    const uint32_t count =
        source_ < port_count_
            ? network_.ports[source_]->receive(poller_, lent_.packets)
            : rte_ring_dequeue_burst(network_.handed_over[poller_],
                                     reinterpret_cast<void**>(lent_.packets.data()),
                                     message::kBurstFrames, nullptr);
    for (rte_mbuf* const buffer : std::span(lent_.packets).first(count)) {
      if (const auto frame = sort(buffer, source_)) {
        out[lent_.count] = *frame;
        lent_.packets[lent_.count++] = buffer;
      }
    }
    if (source_ < port_count_) send(source_);
  }
  return lent_.count;
}

}  // namespace caisson::transport::dpdk
