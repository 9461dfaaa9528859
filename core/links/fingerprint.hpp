// SPDX-License-Identifier: BSD-3-Clause
#pragma once

#include <openssl/sha.h>
#include <openssl/x509.h>

#include <array>
#include <string>
#include <string_view>

namespace caisson::links {

// The SHA-256 of the SubjectPublicKeyInfo, as in bans.hpp. Empty: OpenSSL has failed.
inline std::string key_fingerprint(const X509* certificate) {
  constexpr std::string_view kFingerprintDigits = "0123456789abcdef";
  unsigned char* der = nullptr;
  const int der_bytes = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(certificate), &der);
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  const bool hashed =
      der_bytes > 0 && SHA256(der, static_cast<size_t>(der_bytes), digest.data()) != nullptr;
  OPENSSL_free(der);
  if (!hashed) return "";
  std::string text;
  for (const size_t byte : digest)
    text += {kFingerprintDigits[byte / 16], kFingerprintDigits[byte % 16]};
  return text;
}

}  // namespace caisson::links
