// SPDX-License-Identifier: BSD-3-Clause
// One descriptor for an application's event loop. It is readable while a socket is, or from a
// certain time on. It stays the same when the socket changes. One thread at a time.
#pragma once

#include <cstdint>
#include <memory>

#include "base/files.hpp"
#include "caisson/types.hpp"

namespace caisson::client {

class Readiness {
 public:
  static Result<std::unique_ptr<Readiness>> make();
  ~Readiness() { unwatch(); }
  Readiness(const Readiness&) = delete;
  Readiness& operator=(const Readiness&) = delete;

  int descriptor() const { return epoll_.fd(); }
  // `connection` tells sockets apart, because the kernel uses their numbers again. 0: none.
  void watch(uint64_t connection, int socket);
  // The descriptor is readable from this time on, or earlier. 0: now · UINT64_MAX: never.
  void wake_at(uint64_t at_ns);

 private:
  Readiness() = default;
  void unwatch();

  Descriptor epoll_;
  Descriptor timer_;
  // A duplicate. A socket that is closed first cannot be taken out of the set, and stays in it as
  // long as the child of a fork has it.
  Descriptor socket_;
  uint64_t connection_ = 0;
  bool blind_ = false;  // the kernel has refused to watch the socket, so the timer stands in
  uint64_t armed_ns_ = UINT64_MAX;
};

}  // namespace caisson::client
