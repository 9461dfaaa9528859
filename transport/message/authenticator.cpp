// SPDX-License-Identifier: BSD-3-Clause
#include "transport/message/authenticator.hpp"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/modes.h>

#include "transport/openssl_use.hpp"

namespace caisson::transport::message {

namespace {

const unsigned char* chars(const std::byte* bytes) {
  return reinterpret_cast<const unsigned char*>(bytes);
}

}  // namespace

// Uses OpenSSL's GCM directly. Its EVP interface looks up parameters by name for every frame, which
// takes longer than the tag of a small frame.
struct Authenticator::State {
  EVP_CIPHER_CTX* aes = EVP_CIPHER_CTX_new();
  GCM128_CONTEXT* gcm = nullptr;
  mutable bool usable = false;

  static void encrypt_block(const unsigned char* in, unsigned char* out, const void* self) {
    const auto& state = *static_cast<const State*>(self);
    if (EVP_Cipher(state.aes, out, in, 16) <= 0) state.usable = false;
  }
};

Authenticator::Authenticator() : state_(std::make_unique<State>()) {}

Authenticator::~Authenticator() {
  const OpenSslUse use;
  if (!use) return;
  CRYPTO_gcm128_release(state_->gcm);
  EVP_CIPHER_CTX_free(state_->aes);
}

bool Authenticator::set_key(const Key& key) {
  State& state = *state_;
  const OpenSslUse use;
  state.usable =
      use && state.aes != nullptr &&
      EVP_EncryptInit_ex(state.aes, EVP_aes_256_ecb(), nullptr, chars(key.data()), nullptr) == 1;
  if (!state.usable) return false;
  CRYPTO_gcm128_release(state.gcm);
  state.gcm = CRYPTO_gcm128_new(&state, State::encrypt_block);
  state.usable = state.usable && state.gcm != nullptr;
  return state.usable;
}

bool Authenticator::absorb(Bytes frame) {
  if (!state_->usable) return false;
  std::array<std::byte, 12> nonce{};
  std::memcpy(nonce.data(), frame.data() + offsetof(Header, number), sizeof(Header::number));
  nonce[sizeof(Header::number)] = frame[offsetof(Header, from)];
  CRYPTO_gcm128_setiv(state_->gcm, chars(nonce.data()), nonce.size());
  return state_->usable &&
         CRYPTO_gcm128_aad(state_->gcm, chars(frame.data()), frame.size() - kTagBytes) == 0;
}

void Authenticator::sign(std::span<std::byte> frame) {
  auto* const tag = reinterpret_cast<unsigned char*>(frame.last(kTagBytes).data());
  if (absorb(frame)) return CRYPTO_gcm128_tag(state_->gcm, tag, kTagBytes);
  std::memset(tag, 0, kTagBytes);  // the receiver refuses this frame
}

bool Authenticator::genuine(Bytes frame) {
  return absorb(frame) &&
         CRYPTO_gcm128_finish(state_->gcm, chars(frame.last(kTagBytes).data()), kTagBytes) == 0;
}

std::optional<Key> derive_key(const Key& first, const Key& second) {
  Key key;
  const OpenSslUse use;
  const bool made =
      use && HMAC(EVP_sha256(), first.data(), sizeof first, chars(second.data()), sizeof second,
                  reinterpret_cast<unsigned char*>(key.data()), nullptr) != nullptr;
  return made ? std::optional(key) : std::nullopt;
}

}  // namespace caisson::transport::message
