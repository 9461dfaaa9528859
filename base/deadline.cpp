// SPDX-License-Identifier: BSD-3-Clause
#include "base/deadline.hpp"

#include <utility>

namespace caisson {

namespace {

// A check may be dear: Python's takes the interpreter's lock. So a short wait never asks.
constexpr uint64_t kInterruptLookNs = 10'000'000;

constinit thread_local engine::InterruptCheck g_interrupt_check;

}  // namespace

engine::InterruptCheck exchange_interrupt_check(engine::InterruptCheck check) {
  return std::exchange(g_interrupt_check, check);
}

bool interrupted() {
  if (g_interrupt_check.wanted == nullptr) [[likely]]
    return false;
  const uint64_t now_ns = monotonic_ns();
  if (g_interrupt_check.due_ns == 0) g_interrupt_check.due_ns = now_ns + kInterruptLookNs;
  if (now_ns < g_interrupt_check.due_ns) return false;
  // The check may call caisson on other objects, whose waits must not ask it again.
  engine::InterruptCheck check = exchange_interrupt_check({});
  const bool wanted = check.wanted(check.context) != 0;
  if (!wanted) check.due_ns = now_ns + kInterruptLookNs;
  exchange_interrupt_check(check);
  return wanted;
}

InterruptScope::InterruptScope(std::function<bool()> wanted) : wanted_(std::move(wanted)) {
  const auto ask = [](void* function) {
    const auto& asked = *static_cast<std::function<bool()>*>(function);
    return asked && asked() ? 1 : 0;
  };
  outer_ = exchange_interrupt_check({ask, &wanted_});
}

InterruptScope::~InterruptScope() { exchange_interrupt_check(outer_); }

}  // namespace caisson
