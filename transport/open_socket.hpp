// SPDX-License-Identifier: BSD-3-Clause
// A connection to a peer after its handshake, on the way from the control links to a fabric.
#pragma once

#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <cstddef>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <utility>

namespace caisson::transport {

// Encrypts and authenticates the bytes of one connection. After a false, the connection is over.
class Cipher {
 public:
  static constexpr size_t kRecordBytesMax = 16384;  // of plain bytes

  virtual ~Cipher() = default;
  // All calls append the bytes for the other end to `output`.
  [[nodiscard]] virtual bool encrypt(std::span<const std::byte> plain, std::string& output) = 0;
  // Takes all of `received`, and adds its plain bytes to `plain`, which shrinks by as many. It
  // needs room for two records more than `received` has bytes.
  [[nodiscard]] virtual bool decrypt(std::span<const std::byte> received,
                                     std::span<std::byte>& plain, std::string& output) = 0;
  // Appends the bytes that tell the other end that no more will come.
  virtual void end(std::string& output) = 0;
};

// Lets any thread end a connection that another thread owns.
class Leash {
 public:
  explicit Leash(int fd) : fd_(fd) {}
  void pull() {
    const std::lock_guard lock(mutex_);
    pulled_.store(true);
    if (fd_ >= 0) ::shutdown(fd_, SHUT_RDWR);
  }
  bool pulled() const { return pulled_.load(); }
  // Precedes close(2), after which the number may belong to another file.
  void detach() {
    const std::lock_guard lock(mutex_);
    fd_ = -1;
  }

 private:
  std::mutex mutex_;
  int fd_;  // guarded by mutex_
  std::atomic<bool> pulled_{false};
};

struct OpenSocket {
  explicit OpenSocket(int descriptor) : fd(descriptor) {}
  ~OpenSocket() {
    if (leash != nullptr) leash->detach();
    ::close(fd);
  }
  OpenSocket(const OpenSocket&) = delete;
  OpenSocket& operator=(const OpenSocket&) = delete;

  const int fd;
  std::unique_ptr<Cipher> cipher;  // null: plain
  std::string input;               // plain bytes that have been read already
  std::string output;              // bytes that have to be sent first, as they are
  std::shared_ptr<Leash> leash;    // may be null
};

}  // namespace caisson::transport
