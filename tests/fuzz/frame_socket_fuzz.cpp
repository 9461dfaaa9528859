// SPDX-License-Identifier: BSD-3-Clause
// Arbitrary bytes on a plain TCP connection of the fabric. However they are split, the same frames
// come out, each from the peer and within the limits.
#include <sys/socket.h>

#include <algorithm>
#include <array>

#include "tests/fuzz/fuzz.hpp"
#include "transport/message/frame_format.hpp"
#include "transport/tcp/frame_socket.hpp"

namespace {

using namespace caisson;
using namespace caisson::transport;
using fuzz::require;

constexpr ReplicaId kPeer{1};

std::vector<std::vector<std::byte>> frames_of(message::Bytes bytes, size_t step) {
  std::array<int, 2> ends{};
  require(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()) == 0, "there are sockets");
  const OpenSocket peer(ends[0]);
  tcp::FrameSocket socket(std::make_unique<OpenSocket>(ends[1]), kPeer);
  std::vector<std::vector<std::byte>> frames;
  while (!bytes.empty() && !socket.over()) {
    const size_t n = std::min(step, bytes.size());
    require(::write(peer.fd, bytes.data(), n) == static_cast<ssize_t>(n), "a piece fits");
    bytes = bytes.subspan(n);
    socket.read();
    for (message::Bytes frame; !(frame = socket.next()).empty();) {
      require(frame.size() >= message::kOverheadBytes && frame.size() <= message::kFrameBytesMax,
              "a frame keeps the limits");
      require(message::load<message::Header>(frame).from == kPeer.value, "it is the peer's");
      frames.emplace_back(frame.begin(), frame.end());
    }
  }
  return frames;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const auto bytes = fuzz::as_bytes(data, size);
  require(frames_of(bytes, 4096) == frames_of(bytes, 1 + size % 61), "splitting changes nothing");
  return 0;
}
