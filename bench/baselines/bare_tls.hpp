// SPDX-License-Identifier: BSD-3-Clause
// One end of a TLS connection of the bare loops. It uses OpenSSL directly, and its calls wait.
#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <span>

#include "core/links/link_tls.hpp"

namespace caisson::bench {

class BareTls {
 public:
  // The socket stays the caller's.
  BareTls(const links::TlsContext& context, int socket)
      : ssl_(SSL_new(context->native_handle()), &SSL_free) {
    constexpr size_t kBufferBytes = size_t{128} << 10;
    SSL_set_default_read_buffer_len(ssl_.get(), kBufferBytes);
    // Four records leave with one system call, which makes a stream much faster.
    BIO* const out = BIO_new(BIO_f_buffer());
    BIO_set_write_buffer_size(out, kBufferBytes);
    SSL_set_bio(ssl_.get(), BIO_new_socket(socket, BIO_NOCLOSE),
                BIO_push(out, BIO_new_socket(socket, BIO_NOCLOSE)));
  }
  bool shake_hands(int (*as)(SSL*)) {
    const bool shaken = as(ssl_.get()) == 1;
    SSL_set_read_ahead(ssl_.get(), 1);  // one system call reads whole records
    return shaken;
  }
  bool write(std::span<const char> bytes) {
    return SSL_write(ssl_.get(), bytes.data(), static_cast<int>(bytes.size())) > 0 &&
           BIO_flush(SSL_get_wbio(ssl_.get())) == 1;
  }
  // At most one record. Not above 0: the connection has ended.
  int read(std::span<char> into) {
    return SSL_read(ssl_.get(), into.data(), static_cast<int>(into.size()));
  }
  bool has_more() const { return SSL_has_pending(ssl_.get()) == 1; }  // than read() has returned
  std::string group() const {                                         // of the key exchange
    const char* const name =
        SSL_group_to_name(ssl_.get(), static_cast<int>(SSL_get_negotiated_group(ssl_.get())));
    return name != nullptr ? name : "unknown";
  }

 private:
  const std::unique_ptr<SSL, decltype(&SSL_free)> ssl_;
};

}  // namespace caisson::bench
