// SPDX-License-Identifier: BSD-3-Clause
// Connections that a client makes in advance, so that a failover needs no handshake.
#include "tests/client/served_cluster.hpp"

namespace caisson::engine_test {
namespace {

size_t open_sockets() {
  size_t sockets = 0;
  for (const auto& file : std::filesystem::directory_iterator("/proc/self/fd")) {
    std::error_code closed_meanwhile;
    sockets += file.is_socket(closed_meanwhile) ? 1 : 0;
  }
  return sockets;
}

TEST(Clients_R48, SteadyAppenderFailsOverWithoutAHandshakeAndAnIdleOneMakesNoSpare) {
  ServedCluster cluster;
  Log& log = cluster.connect();
  const auto idle = must(log.appender());
  const auto steady = must(log.appender());
  const auto append = [](Appender& appender) {
    return appender.append(bytes_of("x"), {.timeout_ns = kPatienceNs}).code;
  };
  const auto keep_appending = [&](int tenths_of_a_second) {
    for (int i = 0; i < 5 * tenths_of_a_second; ++i) {
      EXPECT_EQ(append(*steady), Code::ok);
      std::this_thread::sleep_for(std::chrono::milliseconds(20));
    }
  };
  keep_appending(3);  // the nodes close the connections that the searches have left
  // Both ends of the two spares are in this process.
  const size_t with_spares = open_sockets() + 4;
  ASSERT_TRUE(cluster.until([&] {
    keep_appending(1);
    return open_sockets() >= with_spares;
  }));
  keep_appending(3);
  ASSERT_EQ(open_sockets(), with_spares);

  // From here on, the nodes refuse every new handshake of this client.
  const TlsOptions own = cluster.client_options().tls;
  const TlsOptions ended =
      cluster.client_options("old", {std::chrono::hours(-2), std::chrono::hours(-1)}).tls;
  std::filesystem::rename(ended.certificate_file, own.certificate_file);
  std::filesystem::rename(ended.key_file, own.key_file);
  cluster.close(cluster.leader());
  EXPECT_EQ(append(*steady), Code::ok);
  EXPECT_EQ(append(*idle), Code::denied);
}

}  // namespace
}  // namespace caisson::engine_test
