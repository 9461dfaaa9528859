// SPDX-License-Identifier: BSD-3-Clause
// A connection to a peer after its handshake, on the way from the control links to a fabric.
#pragma once

#include <unistd.h>

#include <cstddef>
#include <memory>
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

struct OpenSocket {
  explicit OpenSocket(int descriptor) : fd(descriptor) {}
  ~OpenSocket() { ::close(fd); }
  OpenSocket(const OpenSocket&) = delete;
  OpenSocket& operator=(const OpenSocket&) = delete;

  const int fd;
  std::unique_ptr<Cipher> cipher;  // null: plain
  std::string input;               // plain bytes that have been read already
  std::string output;              // bytes that have to be sent first, as they are
};

}  // namespace caisson::transport
