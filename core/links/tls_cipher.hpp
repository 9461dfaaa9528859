// SPDX-License-Identifier: BSD-3-Clause
// A TLS session after its handshake, as a BufferedSocket uses it.
#pragma once

#include <memory>

#include "core/links/tls_session.hpp"
#include "transport/open_socket.hpp"

namespace caisson::links {

class TlsCipher final : public transport::Cipher {
 public:
  explicit TlsCipher(std::unique_ptr<TlsSession> session) : session_(std::move(session)) {}

  bool encrypt(std::span<const std::byte> plain, std::string& output) override;
  bool decrypt(std::span<const std::byte> received, std::span<std::byte>& plain,
               std::string& output) override;
  void end(std::string& output) override;
  SSL* native() const { return session_->native(); }

 private:
  const std::unique_ptr<TlsSession> session_;
  bool ended_ = false;  // by the other end
};

}  // namespace caisson::links
