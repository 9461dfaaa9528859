// SPDX-License-Identifier: BSD-3-Clause
// A TLS session after its handshake, as a fabric uses it on a poller.
#pragma once

#include <cstdint>
#include <memory>

#include "core/links/tls_session.hpp"
#include "transport/open_socket.hpp"

namespace caisson::engine {

class TlsCipher final : public transport::Cipher {
 public:
  // OpenSSL never renews a key, and AES-GCM allows about 2^24.5 full records for one (RFC 8446).
  static constexpr uint64_t kRecordsPerKey = uint64_t{1} << 23;

  explicit TlsCipher(std::unique_ptr<TlsSession> session, uint64_t records_per_key = kRecordsPerKey)
      : session_(std::move(session)), records_per_key_(records_per_key) {}

  bool encrypt(std::span<const std::byte> plain, std::string& output) override;
  bool decrypt(std::span<const std::byte> received, std::span<std::byte>& plain,
               std::string& output) override;

 private:
  const std::unique_ptr<TlsSession> session_;
  const uint64_t records_per_key_;
  uint64_t records_ = 0;  // under the present key
};

}  // namespace caisson::engine
