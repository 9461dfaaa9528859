// SPDX-License-Identifier: BSD-3-Clause
// The Ethernet packets of the DPDK carrier: UDP over IPv4 (RFC 768, 791), and ARP (RFC 826).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

namespace caisson::transport::dpdk {

inline constexpr size_t kEthernetBytes = 14;
inline constexpr size_t kIpUdpBytes = 20 + 8;
inline constexpr size_t kUdpHeadersBytes = kEthernetBytes + kIpUdpBytes;
inline constexpr size_t kArpPacketBytes = 60;  // padded to the shortest Ethernet packet
inline constexpr uint64_t kBroadcastMac = 0xffff'ffff'ffff;

struct Host {
  uint64_t mac = 0;  // 48 bits; the first byte on the wire is the highest
  uint32_t ip = 0;
  uint16_t udp_port = 0;
  bool operator==(const Host&) const = default;
};

struct Packet {
  enum class Kind : uint8_t { udp, arp_request, arp_reply };
  Kind kind = Kind::udp;
  Host from;
  Host to;
  std::span<const std::byte> payload;  // of UDP
};

// Empty: another protocol, a fragment, or malformed. No checksum is checked, because the tag of the
// frame inside covers everything that is believed.
std::optional<Packet> decode_packet(std::span<const std::byte> bytes);

// The receiver and the length of a UDP packet of which `bytes` is only the beginning.
struct CutPacket {
  Host to;
  size_t ip_bytes = 0;
};
std::optional<CutPacket> decode_cut_packet(std::span<const std::byte> bytes);

// Writes kUdpHeadersBytes. The packet may not be fragmented, and has no UDP checksum.
void write_udp_headers(std::byte* out, const Host& from, const Host& to, uint8_t traffic_class,
                       size_t payload_bytes);
// Writes kArpPacketBytes: a request if `to.mac` is kBroadcastMac, and otherwise a reply.
void write_arp(std::byte* out, const Host& from, const Host& to);

}  // namespace caisson::transport::dpdk
