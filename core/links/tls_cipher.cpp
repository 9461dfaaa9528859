// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/tls_cipher.hpp"

#include <asio/error.hpp>

namespace caisson::links {

static_assert(TlsSession::kRecordBytesMax == transport::Cipher::kRecordBytesMax);

bool TlsCipher::encrypt(std::span<const std::byte> plain, std::string& output) {
  session_->redirect(output);
  return !session_->encrypt({reinterpret_cast<const char*>(plain.data()), plain.size()});
}

bool TlsCipher::decrypt(std::span<const std::byte> received, std::span<std::byte>& plain,
                        std::string& output) {
  if (ended_) return false;
  session_->redirect(output);
  session_->feed({reinterpret_cast<const char*>(received.data()), received.size()});
  asio::error_code error;
  while (!error && session_->has_input() && plain.size() >= kRecordBytesMax) {
    plain = plain.subspan(
        session_->decrypt({reinterpret_cast<char*>(plain.data()), plain.size()}, error));
  }
  // The frames before an orderly end still count. The end of the connection follows.
  ended_ = error == asio::error::eof;
  return (!error || ended_) && !session_->has_input();
}

void TlsCipher::end(std::string& output) {
  session_->redirect(output);
  session_->end();
}

}  // namespace caisson::links
