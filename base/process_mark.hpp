// SPDX-License-Identifier: BSD-3-Clause
// Tells the process that made an object from a child of fork() that has a copy of it.
#pragma once

#include <atomic>
#include <cstdint>

namespace caisson {

class ProcessMark {
 public:
  // True in a child. The copy shares connections and sequence numbers with the original, and has
  // none of its threads. Its mutexes may be locked for ever.
  bool inherited() const { return forks_before_ != forks_.load(std::memory_order_relaxed); }
  // For the child's handler of fork().
  static void note_fork() { forks_.fetch_add(1, std::memory_order_relaxed); }

 private:
  // The forks between the program's first process and this one. Hidden, so that a shared object
  // needs only one load for it.
  [[gnu::visibility("hidden")]] static std::atomic<uint32_t> forks_;
  const uint32_t forks_before_ = forks_.load(std::memory_order_relaxed);
};

inline constexpr const char* kInheritedMessage =
    "this process has inherited the handle through fork(), and only the parent may use it: connect "
    "a new client, or open the engine, after the fork";

}  // namespace caisson
