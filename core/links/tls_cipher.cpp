// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/tls_cipher.hpp"

#include "transport/openssl_use.hpp"

namespace caisson::engine {

static_assert(TlsSession::kRecordBytesMax == transport::Cipher::kRecordBytesMax);

bool TlsCipher::encrypt(std::span<const std::byte> plain, std::string& output) {
  const transport::OpenSslUse use;
  if (!use) return false;
  session_->redirect(output);
  if (records_ >= records_per_key_) {
    records_ = 0;
    if (SSL_key_update(session_->native(), SSL_KEY_UPDATE_NOT_REQUESTED) != 1) return false;
  }
  records_ += (plain.size() + kRecordBytesMax - 1) / kRecordBytesMax;
  return !session_->encrypt({reinterpret_cast<const char*>(plain.data()), plain.size()});
}

bool TlsCipher::decrypt(std::span<const std::byte> received, std::span<std::byte>& plain,
                        std::string& output) {
  session_->redirect(output);
  session_->feed({reinterpret_cast<const char*>(received.data()), received.size()});
  asio::error_code error;
  while (!error && session_->has_input() && plain.size() >= kRecordBytesMax) {
    plain = plain.subspan(
        session_->decrypt({reinterpret_cast<char*>(plain.data()), plain.size()}, error));
  }
  return !error && !session_->has_input();
}

}  // namespace caisson::engine
