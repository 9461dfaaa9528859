// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/messages/direct_messages.hpp"

#include <openssl/evp.h>

#include <cstring>
#include <span>
#include <utility>

#include "transport/openssl_use.hpp"

namespace caisson::engine {
namespace {

constexpr size_t kTagBytes = 16;
constexpr size_t kNonceBytes = 12;

// In front of the ciphertext.
struct Front {
  uint64_t counter;
  std::array<uint8_t, kTagBytes> tag;
};
static_assert(sizeof(Front) == 24);

std::array<uint8_t, kNonceBytes> nonce_of(uint64_t counter) {
  std::array<uint8_t, kNonceBytes> nonce{};
  std::memcpy(nonce.data(), &counter, sizeof counter);
  return nonce;
}

}  // namespace

// AES-256-GCM under one key, in one direction. run() touches no global state of OpenSSL.
class AeadContext {
 public:
  AeadContext(const links::LinkKey& key, bool encrypts)
      : context_(EVP_CIPHER_CTX_new()), encrypts_(encrypts) {
    const transport::OpenSslUse use;
    ready_ = use && context_ != nullptr &&
             EVP_CipherInit_ex(context_, EVP_aes_256_gcm(), nullptr, key.data(), nullptr,
                               encrypts_ ? 1 : 0) == 1;
  }
  ~AeadContext() {
    if (const transport::OpenSslUse use; use) EVP_CIPHER_CTX_free(context_);  // wipes the key
  }
  AeadContext(const AeadContext&) = delete;
  AeadContext& operator=(const AeadContext&) = delete;

  // Encrypts or decrypts `from` into `to`, which has room for as many bytes. Decryption fails
  // unless the bytes were encrypted with this key.
  bool run(uint64_t counter, std::span<const uint8_t> from, uint8_t* to,
           std::array<uint8_t, kTagBytes>& tag) {
    const auto nonce = nonce_of(counter);
    int n = 0;
    int rest = 0;
    uint8_t end[16];
    if (!ready_ || EVP_CipherInit_ex(context_, nullptr, nullptr, nullptr, nonce.data(), -1) != 1 ||
        EVP_CipherUpdate(context_, to, &n, from.data(), static_cast<int>(from.size())) != 1 ||
        static_cast<size_t>(n) != from.size()) {
      return false;
    }
    if (!encrypts_ &&
        EVP_CIPHER_CTX_ctrl(context_, EVP_CTRL_AEAD_SET_TAG, kTagBytes, tag.data()) != 1)
      return false;
    if (EVP_CipherFinal_ex(context_, end, &rest) != 1 || rest != 0) return false;
    return !encrypts_ ||
           EVP_CIPHER_CTX_ctrl(context_, EVP_CTRL_AEAD_GET_TAG, kTagBytes, tag.data()) == 1;
  }

 private:
  EVP_CIPHER_CTX* const context_;
  const bool encrypts_;
  bool ready_ = false;
};

DirectMessages::DirectMessages(transport::Postbox& box)
    : box_(box), taken_(box.message_bytes_max()) {}
DirectMessages::~DirectMessages() = default;

void DirectMessages::set_key(ReplicaId peer, links::LinkHalf half, const links::LinkKey* key) {
  if (peer.value > kReplicaIdMax) return;
  const bool sends = half == links::LinkHalf::sending;
  auto aead = key != nullptr ? std::make_unique<AeadContext>(*key, sends) : nullptr;
  Half& own = sends ? sending_[peer.value] : receiving_[peer.value];
  const std::lock_guard lock(own.mutex);
  own.aead.swap(aead);
  own.counter = 0;
}

bool DirectMessages::send(ReplicaId to, std::string_view frame) {
  if (to.value > kReplicaIdMax || frame.empty()) return false;
  if (sizeof(Front) + frame.size() > box_.message_bytes_max()) return false;
  Half& half = sending_[to.value];
  const std::unique_lock lock(half.mutex, std::try_to_lock);
  if (!lock.owns_lock() || !half.aead) return false;
  half.buffer.resize(sizeof(Front) + frame.size());
  Front front{++half.counter, {}};
  if (!half.aead->run(front.counter, {reinterpret_cast<const uint8_t*>(frame.data()), frame.size()},
                      reinterpret_cast<uint8_t*>(half.buffer.data() + sizeof front), front.tag)) {
    return false;
  }
  std::memcpy(half.buffer.data(), &front, sizeof front);
  if (box_.post(to, half.buffer) != Code::ok) return false;
  sent_.fetch_add(1, std::memory_order_relaxed);
  return true;
}

bool DirectMessages::open(Half& half, std::string_view encrypted, std::string& frame) {
  Front front;
  if (encrypted.size() <= sizeof front) return false;
  std::memcpy(&front, encrypted.data(), sizeof front);
  encrypted.remove_prefix(sizeof front);
  const std::lock_guard lock(half.mutex);
  if (!half.aead || front.counter <= half.counter) return false;
  frame.resize(encrypted.size());
  if (!half.aead->run(front.counter,
                      {reinterpret_cast<const uint8_t*>(encrypted.data()), encrypted.size()},
                      reinterpret_cast<uint8_t*>(frame.data()), front.tag)) {
    return false;
  }
  half.counter = front.counter;
  return true;
}

bool DirectMessages::receive(ReplicaId& from, std::string& frame) {
  for (uint32_t looks = 0; looks <= kReplicaIdMax; ++looks) {
    const size_t n = box_.take(from, taken_);
    if (n == 0) return false;
    if (open(receiving_[from.value], {reinterpret_cast<const char*>(taken_.data()), n}, frame)) {
      received_.fetch_add(1, std::memory_order_relaxed);
      return true;
    }
    refused_.fetch_add(1, std::memory_order_relaxed);
  }
  return false;
}

}  // namespace caisson::engine
