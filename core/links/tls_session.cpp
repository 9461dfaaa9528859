// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/tls_session.hpp"

#include <openssl/err.h>

#include <algorithm>
#include <asio/error.hpp>
#include <asio/ssl/error.hpp>
#include <cstring>
#include <new>

#include "transport/openssl_use.hpp"

namespace caisson::links {

namespace {

SSL* new_session(asio::ssl::context& context) {
  const transport::OpenSslUse use;
  return use ? SSL_new(context.native_handle()) : nullptr;
}

void free_session(SSL* ssl) {
  if (const transport::OpenSslUse use; use) SSL_free(ssl);
}

}  // namespace

// OpenSSL reads `input_` and writes `output_` through these functions.
const BIO_METHOD* TlsSession::method() {
  static const BIO_METHOD* const made = [] {
    BIO_METHOD* const method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "caisson");
    if (method == nullptr) throw std::bad_alloc();
    BIO_meth_set_read_ex(method, [](BIO* bio, char* to, size_t wanted, size_t* read) {
      auto& input = static_cast<TlsSession*>(BIO_get_data(bio))->input_;
      *read = std::min(wanted, input.size());
      if (*read == 0) {
        BIO_set_retry_read(bio);
        return 0;
      }
      std::memcpy(to, input.data(), *read);
      input = input.subspan(*read);
      return 1;
    });
    BIO_meth_set_write_ex(method, [](BIO* bio, const char* from, size_t bytes, size_t* written) {
      try {
        static_cast<TlsSession*>(BIO_get_data(bio))->output_->append(from, bytes);
      } catch (const std::exception&) {  // an exception must not pass through OpenSSL
        return 0;
      }
      *written = bytes;
      return 1;
    });
    BIO_meth_set_ctrl(
        method, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return method;
  }();
  return made;
}

TlsSession::TlsSession(TlsContext context, Side side, std::string& output, uint64_t records_per_key)
    : context_(std::move(context)),
      records_per_key_(records_per_key),
      output_(&output),
      ssl_(new_session(*context_), &free_session) {
  const transport::OpenSslUse use;
  BIO* const bio = use && ssl_ ? BIO_new(method()) : nullptr;
  if (bio == nullptr) return;  // handshake() reports it
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(native(), bio, bio);
  (side == Side::dialled ? SSL_set_connect_state : SSL_set_accept_state)(native());
}

// Why the last call of OpenSSL has done nothing. SSL_get_error() would say the same, but only if
// the thread's list of errors is cleared before every call, which costs a tenth of a small record.
asio::error_code TlsSession::failure() const {
  const bool starved = BIO_should_retry(SSL_get_rbio(native())) != 0;
  BIO_clear_retry_flags(SSL_get_rbio(native()));
  if (starved) return asio::error::would_block;
  const unsigned long reason = ERR_peek_last_error();
  ERR_clear_error();
  // After an orderly end, `reason` can only be one that the application has left on this thread.
  const bool in_order =
      (SSL_get_shutdown(native()) & SSL_RECEIVED_SHUTDOWN) != 0 && SSL_in_init(native()) == 0;
  if (in_order || reason == 0) return asio::error::eof;
  return {static_cast<int>(reason), asio::error::get_ssl_category()};
}

asio::error_code TlsSession::handshake() {
  const transport::OpenSslUse use;
  if (!use) return asio::error::shut_down;
  if (!ssl_ || SSL_get_rbio(native()) == nullptr) return asio::error::no_memory;
  ERR_clear_error();
  if (SSL_do_handshake(native()) == 1) return {};
  // The first error is the cause, and later ones are its consequences.
  if (const unsigned long reason = ERR_get_error(); reason != 0) {
    ERR_clear_error();
    return {static_cast<int>(reason), asio::error::get_ssl_category()};
  }
  return failure();
}

size_t TlsSession::decrypt(std::span<char> out, asio::error_code& error) {
  const transport::OpenSslUse use;
  if (!use) {
    error = asio::error::shut_down;
    return 0;
  }
  size_t bytes = 0;
  if (SSL_read_ex(native(), out.data(), out.size(), &bytes) == 1) return bytes;
  if (const auto why = failure(); why != asio::error::would_block) error = why;
  return 0;
}

asio::error_code TlsSession::encrypt(std::string_view bytes) {
  const transport::OpenSslUse use;
  if (!use) return asio::error::shut_down;
  // OpenSSL refuses a new key while it has half a message of the handshake protocol.
  if (records_ >= records_per_key_ && SSL_is_init_finished(native()) == 1) {
    if (SSL_key_update(native(), SSL_KEY_UPDATE_NOT_REQUESTED) != 1) return failure();
    records_ = 0;
  }
  records_ += (bytes.size() + kRecordBytesMax - 1) / kRecordBytesMax;
  size_t written = 0;
  return SSL_write_ex(native(), bytes.data(), bytes.size(), &written) == 1 ? asio::error_code()
                                                                           : failure();
}

void TlsSession::end() {
  const transport::OpenSslUse use;
  if (!use || !ssl_ || SSL_is_init_finished(native()) != 1) return;
  // A second call would read, to wait for the answer.
  if ((SSL_get_shutdown(native()) & SSL_SENT_SHUTDOWN) != 0) return;
  if (SSL_shutdown(native()) < 0) ERR_clear_error();
}

}  // namespace caisson::links
