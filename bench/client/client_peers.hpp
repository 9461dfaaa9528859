// SPDX-License-Identifier: BSD-3-Clause
// The round trips and the stream beside which `caisson bench client` times an append.
#pragma once

#include <memory>

#include "tools/shared/cluster.hpp"

namespace caisson::bench {

inline constexpr size_t kClientPayloadBytes = 64;
inline constexpr size_t kClientLargeBytes = size_t{64} << 10;

// A connection to processes that end with this object.
class RoundTrip {
 public:
  virtual ~RoundTrip() = default;
  [[nodiscard]] virtual bool run() = 0;  // false: the other side has failed
};

// A round trip over TLS.
class TlsPeer : public RoundTrip {
 public:
  // Sends pieces of kClientLargeBytes for `slice_ns`, and waits until the other process has
  // decrypted them all. Returns their number; 0: the other side has failed.
  [[nodiscard]] virtual uint64_t stream(uint64_t slice_ns) = 0;
  virtual std::string group() const = 0;  // of the key exchange, as OpenSSL names it
};

// Another process returns the payload, over TLS 1.3 with the cluster's certificates. Both use
// OpenSSL directly, and sleep in epoll until bytes arrive, as a client and a node do.
Result<std::unique_ptr<TlsPeer>> start_tls_echo(const tools::Cluster& cluster);
inline constexpr std::string_view kTlsEchoCommand = "bench-tls-echo";
int run_tls_echo(const std::string& node_file);

// XADD and WAIT 1 in one write, without TLS, to a primary with two replicas and `appendfsync
// always`.
Result<std::unique_ptr<RoundTrip>> start_redis(const std::string& program,
                                               const std::filesystem::path& directory);

}  // namespace caisson::bench
