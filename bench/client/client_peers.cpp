// SPDX-License-Identifier: BSD-3-Clause
#include "bench/client/client_peers.hpp"

#include <sys/prctl.h>
#include <unistd.h>

#include <thread>

#include "base/clock.hpp"
#include "bench/baselines/bare_tls.hpp"
#include "bench/baselines/loopback_socket.hpp"
#include "bench/harness/peer_processes.hpp"
#include "tools/shared/files.hpp"

namespace caisson::bench {

namespace {

class EchoEnd : public BareTls {
 public:
  EchoEnd(const links::TlsContext& context, const LoopbackSocket& socket)
      : BareTls(context, socket.fd()), socket_(socket) {}
  bool send(size_t bytes = kClientPayloadBytes) { return write(std::span(bytes_).first(bytes)); }
  // Waits for the next small payload, and drops the full records of a stream before it.
  bool receive() {
    if (!socket_.await_bytes()) return false;
    for (;;) {
      const int bytes = read(std::span(bytes_).first(SSL3_RT_MAX_PLAIN_LENGTH));
      if (bytes != SSL3_RT_MAX_PLAIN_LENGTH) return bytes > 0;
    }
  }

 private:
  const LoopbackSocket& socket_;
  std::vector<char> bytes_ = std::vector<char>(kClientLargeBytes);
};

struct TlsRoundTrip final : TlsPeer {
  explicit TlsRoundTrip(const links::TlsContext& context) : end(context, socket) {}
  bool run() override { return end.send() && end.receive(); }
  uint64_t stream(uint64_t slice_ns) override {
    uint64_t pieces = 0;
    for (const uint64_t end_ns = monotonic_ns() + slice_ns; monotonic_ns() < end_ns; ++pieces) {
      if (!end.send(kClientLargeBytes)) return 0;
    }
    return run() ? pieces : 0;
  }
  std::string group() const override { return end.group(); }
  PeerProcesses processes;
  LoopbackSocket socket;
  EchoEnd end;
};

struct RedisRoundTrip final : RoundTrip {
  // The answers are "$LENGTH", the id of the entry, and ":REPLICAS", each on a line.
  bool run() override {
    if (write(socket->fd(), request.data(), request.size()) != std::ssize(request)) return false;
    for (answer.clear(); std::ranges::count(answer, '\n') < 3;) {
      std::array<char, 256> bytes{};
      const ssize_t count =
          socket->await_bytes() ? read(socket->fd(), bytes.data(), bytes.size()) : 0;
      if (count <= 0) return false;
      answer.append(bytes.data(), static_cast<size_t>(count));
      if (answer.front() != '$') return false;
    }
    return answer.ends_with(":1\r\n") || answer.ends_with(":2\r\n");
  }
  void wait_for(int replicas) {
    request = "XADD log MAXLEN ~ 1000000 * d " + std::string(kClientPayloadBytes, 'x') +
              "\r\nWAIT " + std::to_string(replicas) + " 20000\r\n";
  }
  PeerProcesses processes;
  std::optional<LoopbackSocket> socket;
  std::string request;
  std::string answer;
};

}  // namespace

int run_tls_echo(const std::string& node_file) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  const auto context = config::load_config(node_file).and_then(
      [](const EngineOptions& node) { return links::make_tls_context(node.tls); });
  if (!context || !*context) return 1;
  const LoopbackSocket listening;
  if (std::printf("%u\n", unsigned{listening.listen_anywhere()}) < 0 || std::fflush(stdout) != 0)
    return 1;
  const LoopbackSocket socket(accept4(listening.fd(), nullptr, nullptr, SOCK_CLOEXEC));
  EchoEnd end(*context, socket);
  for (bool open = end.shake_hands(SSL_accept); open;) open = end.receive() && end.send();
  return 0;
}

Result<std::unique_ptr<TlsPeer>> start_tls_echo(const tools::Cluster& cluster) {
  const auto context = links::make_tls_context(cluster.client_tls());
  if (!context) return tl::unexpected(context.error());
  auto trip = std::make_unique<TlsRoundTrip>(*context);
  const auto port = tools::own_program()
                        .and_then([&](const std::string& program) {
                          return trip->processes.start({program, std::string(kTlsEchoCommand),
                                                        cluster.configuration(ReplicaId{1})});
                        })
                        .and_then([](const tools::Spawned& echo) {
                          return tools::read_line(echo.output_fd, kPeerPatienceMs);
                        });
  if (!port) return tl::unexpected(port.error());
  if (!trip->socket.connect_to(static_cast<uint16_t>(std::stoul(*port))) ||
      !trip->end.shake_hands(SSL_connect)) {
    return fail(Code::io, "no TLS connection to the process that returns the payload");
  }
  return trip;
}

Result<std::unique_ptr<RoundTrip>> start_redis(const std::string& program,
                                               const std::filesystem::path& directory) {
  auto trip = std::make_unique<RedisRoundTrip>();
  std::vector<uint16_t> ports;
  {
    const std::array<LoopbackSocket, 3> free{LoopbackSocket(), LoopbackSocket(), LoopbackSocket()};
    for (const LoopbackSocket& each : free) ports.push_back(each.listen_anywhere());
  }
  for (const uint16_t port : ports) {
    const auto home = directory / ("redis-" + std::to_string(port));
    std::vector<std::string> words{program,
                                   "--port",
                                   std::to_string(port),
                                   "--bind",
                                   "127.0.0.1",
                                   "--dir",
                                   home,
                                   "--logfile",
                                   "log",
                                   "--save",
                                   "",
                                   "--appendonly",
                                   "yes",
                                   "--appendfsync",
                                   "always",
                                   "--auto-aof-rewrite-percentage",
                                   "0",
                                   "--repl-diskless-sync-delay",
                                   "0"};
    if (port != ports.front())
      words.insert(words.end(), {"--replicaof", "127.0.0.1", std::to_string(ports.front())});
    const auto started =
        tools::make_directories(home).and_then([&] { return trip->processes.start(words); });
    if (!started) return tl::unexpected(started.error());
  }
  trip->wait_for(2);
  for (int attempt = 0; attempt < 100; ++attempt) {
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    // The first entry may be older than the replicas.
    if (!trip->socket.emplace().connect_to(ports.front()) || !trip->run() || !trip->run()) continue;
    trip->wait_for(1);
    return trip;
  }
  return fail(Code::io,
              "'" + program + "' does not answer as Redis does: name the program redis-server");
}

}  // namespace caisson::bench
