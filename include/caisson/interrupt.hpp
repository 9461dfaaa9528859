// SPDX-License-Identifier: BSD-3-Clause
// Ends the waits of one thread early: for Ctrl-C, a std::stop_token, or a cancelled request.
#pragma once

#include <cstdint>
#include <functional>

namespace caisson {

namespace engine {
struct InterruptCheck {
  int (*wanted)(void* context) = nullptr;
  void* context = nullptr;
  uint64_t due_ns = 0;  // of the next question; 0: no wait has begun yet
};
}  // namespace engine

// While this object lives, each wait of its thread calls `wanted` about every 50 ms. Once it
// returns true, the call ends as if its time had run out, with the same code and the same effects.
// So an append that was taken is still sent, and every handle stays usable.
//
//   const caisson::InterruptScope scope([&] { return stop.stop_requested(); });
//
// `wanted` must not throw, or call the object that waits. Scopes may nest; only the innermost one
// is asked. Some waits are not cut short:
//  - the second in which a close or a destructor waits for outstanding appends;
//  - a snapshot that a recipe writes, as long as it makes progress;
//  - on an engine: opening it or a stream, read_point(), and append() once its entry is taken.
class InterruptScope {
 public:
  explicit InterruptScope(std::function<bool()> wanted);
  ~InterruptScope();
  InterruptScope(const InterruptScope&) = delete;
  InterruptScope& operator=(const InterruptScope&) = delete;

 private:
  std::function<bool()> wanted_;
  engine::InterruptCheck outer_;
};

}  // namespace caisson
