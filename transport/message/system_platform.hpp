// SPDX-License-Identifier: BSD-3-Clause
// The clock and the random bytes of this machine.
#pragma once

#include <sched.h>

#include "base/chance.hpp"
#include "base/clock.hpp"
#include "transport/message/carrier.hpp"

namespace caisson::transport::message {

// [any thread]
class SystemPlatform : public Platform {
 public:
  uint64_t now_ns() override { return monotonic_ns(); }
  bool draw(std::span<std::byte> out) override { return random_bytes(out).has_value(); }
  void pause() override { sched_yield(); }
};

}  // namespace caisson::transport::message
