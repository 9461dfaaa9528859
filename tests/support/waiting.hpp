// SPDX-License-Identifier: BSD-3-Clause
// Waits for a state that another thread or process brings about.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <stdexcept>
#include <thread>

#include "tests/support/patience.hpp"

namespace caisson::test {

// True once `condition` holds; false after the time given, which patient() scales. The pauses
// grow with the wait, so a quick change is seen at once, and a slow one costs few looks.
template <class Condition>
bool eventually(Condition condition, uint64_t timeout_ms = 30'000) {
  using namespace std::chrono;
  const auto began = steady_clock::now();
  while (!condition()) {
    const nanoseconds waited = steady_clock::now() - began;
    if (waited >= milliseconds(patient(timeout_ms))) return false;
    std::this_thread::sleep_for(
        std::clamp<nanoseconds>(waited / 16, microseconds(50), milliseconds(10)));
  }
  return true;
}

// The same for a state without which the test cannot go on.
template <class Condition>
void wait_until(Condition condition) {
  if (!eventually(condition)) throw std::runtime_error("the awaited state has not come");
}

}  // namespace caisson::test
