// SPDX-License-Identifier: BSD-3-Clause
#include "pmem/checksum.hpp"
#include "tests/fuzz/seeds.hpp"
#include "transport/dpdk/packet_format.hpp"
#include "transport/message/frame_format.hpp"
#include "transport/tcp/frame_socket.hpp"

namespace caisson::fuzz {

void frame_seeds(const AddSeed& add) {
  namespace dpdk = transport::dpdk;
  namespace message = transport::message;
  using message::Kind;
  const auto add_bytes = [&](message::Bytes bytes) {
    add({reinterpret_cast<const char*>(bytes.data()), bytes.size()});
  };
  const dpdk::Host one{0x020000000001, 0x0a000001, 7711}, other{0x020000000002, 0x0a000002, 7711};
  const std::pair<Kind, size_t> bodies[] = {
      {Kind::write, 128}, {Kind::persisted, 128}, {Kind::revoked, 0},   {Kind::read, 8},
      {Kind::data, 64},   {Kind::ask, 0},         {Kind::standing, 88}, {Kind::beat, 0}};
  for (const auto& [kind, body_bytes] : bodies) {
    std::vector<std::byte> packet(dpdk::kUdpHeadersBytes + message::kOverheadBytes + body_bytes);
    dpdk::write_udp_headers(packet.data(), one, other, 0, packet.size() - dpdk::kUdpHeadersBytes);
    const message::Header header{.kind = kind, .from = 1, .number = 5};
    std::memcpy(&packet[dpdk::kUdpHeadersBytes], &header, sizeof header);
    add_bytes(packet);
  }
  std::array<std::byte, dpdk::kArpPacketBytes> arp{};
  dpdk::write_arp(arp.data(), one, other);
  add_bytes(arp);
  add_bytes(message::encode(message::Introduction{.instance = 5, .frame_bytes_max = 1472}));
  add_bytes(message::encode(message::GrantBlob{}));
}

void frame_socket_seeds(const AddSeed& add) {
  namespace message = transport::message;
  std::string stream;
  for (const size_t body_bytes : {0u, 64u, 300u}) {
    std::string frame(message::kOverheadBytes + body_bytes, 'x');
    const message::Header header{.kind = message::Kind::write, .from = 1};
    std::memcpy(frame.data(), &header, sizeof header);
    const transport::tcp::Prefix prefix{
        static_cast<uint32_t>(frame.size()),
        pmem::checksum(pmem::kChecksumSeed, frame.data(), frame.size())};
    add(stream.append(reinterpret_cast<const char*>(&prefix), sizeof prefix).append(frame));
  }
}

}  // namespace caisson::fuzz
