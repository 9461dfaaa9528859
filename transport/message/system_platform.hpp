// SPDX-License-Identifier: BSD-3-Clause
// The clock and the random bytes of this machine.
#pragma once

#include <sched.h>
#include <sys/random.h>

#include <chrono>

#include "transport/message/carrier.hpp"

namespace caisson::transport::message {

// [any thread]
class SystemPlatform : public Platform {
 public:
  uint64_t now_ns() override {
    return static_cast<uint64_t>(
        std::chrono::nanoseconds(std::chrono::steady_clock::now().time_since_epoch()).count());
  }
  bool draw(std::span<std::byte> out) override { return getentropy(out.data(), out.size()) == 0; }
  void pause() override { sched_yield(); }
};

}  // namespace caisson::transport::message
