// SPDX-License-Identifier: BSD-3-Clause
#include "transport/message/authenticator.hpp"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/modes.h>

#include <algorithm>
#include <bit>

#include "transport/openssl_use.hpp"

namespace caisson::transport::message {

namespace {

const unsigned char* chars(const std::byte* bytes) {
  return reinterpret_cast<const unsigned char*>(bytes);
}
unsigned char* writable_chars(std::byte* bytes) { return reinterpret_cast<unsigned char*>(bytes); }

// A block of AES in GCM's counter mode.
struct CounterBlock {
  std::array<unsigned char, 12> nonce;
  uint32_t count;  // big-endian
};
static_assert(sizeof(CounterBlock) == 16);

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

  // Encrypts or decrypts whole blocks. Many counters share a call, so that AES works on several at
  // once.
  static void apply_key_stream(const unsigned char* in, unsigned char* out, size_t blocks,
                               const void* self, const unsigned char* first) {
    const auto& state = *static_cast<const State*>(self);
    CounterBlock next;
    std::memcpy(&next, first, sizeof next);
    uint32_t count = std::byteswap(next.count);
    std::array<CounterBlock, 96> counters;  // more than a frame of an MTU of 1500 needs
    auto* const stream = reinterpret_cast<unsigned char*>(counters.data());
    while (blocks != 0) {
      const size_t taken = std::min(blocks, counters.size());
      const size_t bytes = taken * sizeof next;
      for (size_t i = 0; i < taken; ++i) counters[i] = {next.nonce, std::byteswap(count++)};
      if (EVP_Cipher(state.aes, stream, stream, static_cast<unsigned>(bytes)) <= 0)
        state.usable = false;
      for (size_t i = 0; i < bytes; ++i) stream[i] ^= in[i];
      std::memcpy(out, stream, bytes);
      in += bytes;
      out += bytes;
      blocks -= taken;
    }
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

// `in_the_clear` begins with the header.
bool Authenticator::absorb(Bytes in_the_clear) {
  if (!state_->usable) return false;
  std::array<std::byte, 12> nonce{};
  std::memcpy(nonce.data(), &in_the_clear[offsetof(Header, number)], sizeof(Header::number));
  nonce[sizeof(Header::number)] = in_the_clear[offsetof(Header, from)];
  CRYPTO_gcm128_setiv(state_->gcm, chars(nonce.data()), nonce.size());
  return state_->usable &&
         CRYPTO_gcm128_aad(state_->gcm, chars(in_the_clear.data()), in_the_clear.size()) == 0;
}

void Authenticator::sign(std::span<std::byte> frame, Bytes secret) {
  const auto end = frame.last(secret.size() + kTagBytes);
  const bool made =
      absorb(frame.first(frame.size() - end.size())) &&
      (secret.empty() ||
       CRYPTO_gcm128_encrypt_ctr32(state_->gcm, chars(secret.data()), writable_chars(end.data()),
                                   secret.size(), State::apply_key_stream) == 0) &&
      state_->usable;
  if (made) return CRYPTO_gcm128_tag(state_->gcm, writable_chars(&end[secret.size()]), kTagBytes);
  std::ranges::fill(end, std::byte{0});  // nothing leaks, and the receiver refuses this frame
}

bool Authenticator::genuine(Bytes frame, std::span<std::byte> secret) {
  const Bytes end = frame.last(secret.size() + kTagBytes);
  return absorb(frame.first(frame.size() - end.size())) &&
         (secret.empty() ||
          CRYPTO_gcm128_decrypt_ctr32(state_->gcm, chars(end.data()), writable_chars(secret.data()),
                                      secret.size(), State::apply_key_stream) == 0) &&
         state_->usable &&
         CRYPTO_gcm128_finish(state_->gcm, chars(&end[secret.size()]), kTagBytes) == 0;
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
