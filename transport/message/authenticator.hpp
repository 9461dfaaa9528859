// SPDX-License-Identifier: BSD-3-Clause
// Computes and checks the tag of a frame, and encrypts its rest: AES-256-GCM (NIST SP 800-38D). The
// nonce is the frame's number and its sender, so both directions can share one key.
#pragma once

#include <memory>

#include "transport/message/frame_format.hpp"

namespace caisson::transport::message {

// Thread: one at a time. Only set_key() allocates.
class Authenticator {
 public:
  Authenticator();
  ~Authenticator();
  Authenticator(const Authenticator&) = delete;
  Authenticator& operator=(const Authenticator&) = delete;

  // False: OpenSSL has failed. Without a key, no frame is genuine.
  [[nodiscard]] bool set_key(const Key& key);
  // Writes the tag into the last bytes of `frame`, and `secret`, encrypted, into those before them.
  void sign(std::span<std::byte> frame, Bytes secret = {});
  // Checks the tag, and decrypts as many bytes before it as `secret` has room for. After a failure,
  // `secret` must not be used.
  [[nodiscard]] bool genuine(Bytes frame, std::span<std::byte> secret = {});

 private:
  struct State;
  [[nodiscard]] bool absorb(Bytes in_the_clear);
  std::unique_ptr<State> state_;
};

// HMAC-SHA-256 of the second secret under the first one. Empty: OpenSSL has failed.
std::optional<Key> derive_key(const Key& first, const Key& second);

}  // namespace caisson::transport::message
