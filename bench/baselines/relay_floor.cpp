// SPDX-License-Identifier: BSD-3-Clause
#include "bench/baselines/relay_floor.hpp"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include <deque>
#include <optional>

#include "base/clock.hpp"
#include "bench/baselines/bare_tls.hpp"

namespace caisson::bench {

namespace {

constexpr size_t kPieceBytes = size_t{64} << 10;
// The sender keeps so many pieces for each relay on their way. More would only fill the kernel's
// buffers, and empty the caches.
constexpr uint64_t kPiecesOnTheWayEach = 4;

// The connection from one host to the next.
class Hop {
 public:
  Hop(const MadeNetwork& network, size_t from) {
    sockaddr_in address{AF_INET, 0, {inet_addr(MadeNetwork::address(from + 1).c_str())}, {}};
    auto* const any = reinterpret_cast<sockaddr*>(&address);
    socklen_t length = sizeof address;
    const int listening = socket_at(network, from + 1);
    out = socket_at(network, from);
    if (bind(listening, any, length) == 0 && listen(listening, 1) == 0 &&
        getsockname(listening, any, &length) == 0 && connect(out, any, length) == 0) {
      in = accept4(listening, nullptr, nullptr, SOCK_CLOEXEC);
    }
    close(listening);
    const int on = 1;
    setsockopt(out, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  }
  ~Hop() {
    close(out);
    close(in);
  }
  Hop(const Hop&) = delete;
  Hop& operator=(const Hop&) = delete;

  int out = -1;
  int in = -1;
  std::atomic<uint64_t> pieces{0};  // that have arrived

 private:
  static int socket_at(const MadeNetwork& network, size_t host) {
    const MadeNetwork::At there(network, host);
    return socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  }
};

// `next` is null for the last relay.
void relay(const links::TlsContext& context, Hop& from, const Hop* next) {
  BareTls in(context, from.in);
  std::optional<BareTls> out;
  if (!in.shake_hands(SSL_accept)) return;
  if (next != nullptr && !out.emplace(context, next->out).shake_hands(SSL_connect)) return;
  for (std::vector<char> piece(kPieceBytes);; ++from.pieces) {
    for (std::span rest(piece); !rest.empty();) {
      const int got = in.read(rest);
      if (got <= 0) return;
      rest = rest.subspan(static_cast<size_t>(got));
    }
    if (out && !out->write(piece)) return;
  }
}

void send_pieces(const std::stop_token& stop, const links::TlsContext& context,
                 const std::deque<Hop>& hops) {
  BareTls out(context, hops.front().out);
  if (!out.shake_hands(SSL_connect)) return;
  const std::vector<char> piece(kPieceBytes);
  for (uint64_t sent = 0; !stop.stop_requested();) {
    if (sent - hops.back().pieces >= kPiecesOnTheWayEach * (hops.size() + 8)) {
      std::this_thread::sleep_for(std::chrono::microseconds(500));
    } else if (++sent; !out.write(piece)) {
      return;
    }
  }
}

}  // namespace

Result<double> bare_relay_rate(const MadeNetwork& network, const TlsOptions& tls, size_t first,
                               size_t relays, double seconds) {
  const auto context = links::make_tls_context(tls);
  if (!context) return tl::unexpected(context.error());
  std::deque<Hop> hops;
  for (size_t i = 0; i < relays; ++i) {
    if (hops.emplace_back(network, first + i).in < 0)
      return fail(Code::io, "a bare relay cannot connect: raise the limit on open files");
  }
  std::vector<std::jthread> threads;
  threads.emplace_back([&](const std::stop_token& stop) { send_pieces(stop, *context, hops); });
  for (size_t i = 0; i < relays; ++i)
    threads.emplace_back(
        [&, i] { relay(*context, hops[i], i + 1 < relays ? &hops[i + 1] : nullptr); });
  const auto carried = [&] {
    uint64_t pieces = 0;
    for (const Hop& hop : hops) pieces += hop.pieces;
    return static_cast<double>(pieces * kPieceBytes) / static_cast<double>(relays);
  };
  constexpr int kLooksMax = 6000;
  for (int look = 0; look < kLooksMax && hops.back().pieces == 0; ++look)
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  const bool whole = hops.back().pieces != 0;
  const double before = carried();
  const uint64_t since_ns = monotonic_ns();
  std::this_thread::sleep_for(std::chrono::duration<double>(seconds));
  const double rate = (carried() - before) * 1e9 / static_cast<double>(monotonic_ns() - since_ns);
  for (const Hop& hop : hops) {
    shutdown(hop.out, SHUT_RDWR);
    shutdown(hop.in, SHUT_RDWR);
  }
  if (!whole) return fail(Code::io, "nothing has reached the last bare relay");
  return rate;
}

}  // namespace caisson::bench
