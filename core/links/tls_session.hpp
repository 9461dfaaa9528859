// SPDX-License-Identifier: BSD-3-Clause
// One end of a TLS connection, without a socket: the caller carries the encrypted bytes. It can
// therefore move several records with one system call, and needs none that finds nothing.
#pragma once

#include <asio/error_code.hpp>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "core/links/link_tls.hpp"

namespace caisson::links {

class TlsSession {
 public:
  enum class Side : unsigned char { dialled, accepted };

  // OpenSSL never renews a key, and AES-GCM allows about 2^24.5 full records for one (RFC 8446).
  static constexpr uint64_t kRecordsPerKey = uint64_t{1} << 23;

  // Appends all bytes for the other end to `output`, which must outlive the session.
  TlsSession(TlsContext context, Side side, std::string& output,
             uint64_t records_per_key = kRecordsPerKey);
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  // From now on, the bytes for the other end go there.
  void redirect(std::string& output) { output_ = &output; }
  SSL* native() const { return ssl_.get(); }

  // Precondition: !has_input(). The bytes must stay in place until that holds again.
  void feed(std::span<const char> received) { input_ = received; }
  bool has_input() const { return !input_.empty(); }

  // would_block: it needs more input. After a failure, the output tells the other end why.
  asio::error_code handshake();
  // Decrypts one record. Returns 0 if the record is not complete yet, or on an `error`. eof: the
  // other end has called end().
  // Precondition: `out` has room for kRecordBytesMax.
  size_t decrypt(std::span<char> out, asio::error_code& error);
  // Takes a new key when the present one has served for enough records.
  asio::error_code encrypt(std::string_view bytes);
  // Tells the other end that no more records will come (close_notify). Does nothing during the
  // handshake, after a failure, and the second time.
  void end();

  static constexpr size_t kRecordBytesMax = SSL3_RT_MAX_PLAIN_LENGTH;

 private:
  static const BIO_METHOD* method();
  asio::error_code failure() const;

  const TlsContext context_;
  const uint64_t records_per_key_;
  uint64_t records_ = 0;  // sent under the present key
  std::span<const char> input_;
  std::string* output_;
  const std::unique_ptr<SSL, decltype(&SSL_free)> ssl_;
};

}  // namespace caisson::links
