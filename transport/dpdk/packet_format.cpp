// SPDX-License-Identifier: BSD-3-Clause
#include "transport/dpdk/packet_format.hpp"

#include <bit>
#include <cstring>

namespace caisson::transport::dpdk {

namespace {

constexpr uint64_t kTypeIpv4 = 0x0800, kTypeArp = 0x0806;
constexpr uint64_t kIpv4WithoutOptions = 0x45;
constexpr uint64_t kDoNotFragment = 0x4000, kFragmentBits = 0x3fff;
constexpr uint64_t kHops = 64, kProtocolUdp = 17;
constexpr uint64_t kArpOfIpv4OnEthernet = 0x0001'0800'0604;
constexpr uint64_t kArpRequest = 1, kArpReply = 2;

// Reads and writes big-endian fields, one after the other.
template <size_t Width>
uint64_t get(const std::byte*& at) {
  uint64_t value = 0;
  for (size_t i = 0; i < Width; ++i) value = value << 8 | static_cast<uint64_t>(*at++);
  return value;
}
template <size_t Width>
void put(std::byte*& at, uint64_t value) {
  value = std::byteswap(value << (64 - 8 * Width));
  std::memcpy(at, &value, Width);
  at += Width;
}

std::optional<Packet> decode_arp(const std::byte* at) {
  if (get<6>(at) != kArpOfIpv4OnEthernet) return std::nullopt;
  const uint64_t operation = get<2>(at);
  if (operation != kArpRequest && operation != kArpReply) return std::nullopt;
  Packet packet;
  packet.kind = operation == kArpRequest ? Packet::Kind::arp_request : Packet::Kind::arp_reply;
  for (Host* const host : {&packet.from, &packet.to}) {
    host->mac = get<6>(at);
    host->ip = static_cast<uint32_t>(get<4>(at));
  }
  const bool of_group = (packet.from.mac >> 40 & 1) != 0;
  return of_group || packet.from.mac == 0 ? std::nullopt : std::optional(packet);
}

// Reads the headers of a UDP packet into `packet`, and returns the length of its IP packet. 0: it
// is none. `at` is just behind the Ethernet header.
[[gnu::always_inline]] inline size_t decode_udp_headers(const std::byte* at, Packet& packet) {
  if (get<2>(at) >> 8 != kIpv4WithoutOptions) return 0;
  const uint64_t ip_bytes = get<2>(at);
  if (ip_bytes < kIpUdpBytes || (get<4>(at) & kFragmentBits) != 0) return 0;
  if ((get<4>(at) >> 16 & 0xff) != kProtocolUdp) return 0;
  packet.from.ip = static_cast<uint32_t>(get<4>(at));
  packet.to.ip = static_cast<uint32_t>(get<4>(at));
  packet.from.udp_port = static_cast<uint16_t>(get<2>(at));
  packet.to.udp_port = static_cast<uint16_t>(get<2>(at));
  return get<2>(at) == ip_bytes - kIpUdpBytes + 8 ? ip_bytes : 0;
}

}  // namespace

std::optional<Packet> decode_packet(std::span<const std::byte> bytes) {
  if (bytes.size() < kUdpHeadersBytes) return std::nullopt;  // an ARP packet is just as long
  const std::byte* at = bytes.data();
  Packet packet;
  packet.to.mac = get<6>(at);
  packet.from.mac = get<6>(at);
  const uint64_t type = get<2>(at);
  if (type == kTypeArp) return decode_arp(at);
  const size_t ip_bytes = type == kTypeIpv4 ? decode_udp_headers(at, packet) : 0;
  if (ip_bytes == 0 || ip_bytes > bytes.size() - kEthernetBytes) return std::nullopt;
  packet.payload = bytes.subspan(kUdpHeadersBytes, ip_bytes - kIpUdpBytes);
  return packet;
}

std::optional<CutPacket> decode_cut_packet(std::span<const std::byte> bytes) {
  if (bytes.size() < kUdpHeadersBytes) return std::nullopt;
  const std::byte* at = bytes.data() + kEthernetBytes - 2;
  Packet packet;
  const size_t ip_bytes = get<2>(at) == kTypeIpv4 ? decode_udp_headers(at, packet) : 0;
  if (ip_bytes <= bytes.size() - kEthernetBytes) return std::nullopt;
  return CutPacket{packet.to, ip_bytes};
}

void write_udp_headers(std::byte* out, const Host& from, const Host& to, uint8_t traffic_class,
                       size_t payload_bytes) {
  put<6>(out, to.mac);
  put<6>(out, from.mac);
  put<2>(out, kTypeIpv4);
  const uint64_t first =
      kIpv4WithoutOptions << 24 | uint64_t{traffic_class} << 16 | (kIpUdpBytes + payload_bytes);
  const uint64_t hops_and_protocol = kHops << 8 | kProtocolUdp;
  uint64_t sum = first + kDoNotFragment + hops_and_protocol + from.ip + to.ip;
  while (sum > 0xffff) sum = (sum >> 16) + (sum & 0xffff);
  put<4>(out, first);
  put<4>(out, kDoNotFragment);
  put<2>(out, hops_and_protocol);
  put<2>(out, ~sum);
  put<4>(out, from.ip);
  put<4>(out, to.ip);
  put<2>(out, from.udp_port);
  put<2>(out, to.udp_port);
  put<2>(out, payload_bytes + 8);
  put<2>(out, 0);
}

void write_arp(std::byte* out, const Host& from, const Host& to) {
  const bool request = to.mac == kBroadcastMac;
  std::memset(out, 0, kArpPacketBytes);
  put<6>(out, to.mac);
  put<6>(out, from.mac);
  put<2>(out, kTypeArp);
  put<6>(out, kArpOfIpv4OnEthernet);
  put<2>(out, request ? kArpRequest : kArpReply);
  put<6>(out, from.mac);
  put<4>(out, from.ip);
  put<6>(out, request ? 0 : to.mac);
  put<4>(out, to.ip);
}

}  // namespace caisson::transport::dpdk
