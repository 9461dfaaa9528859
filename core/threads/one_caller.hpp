// SPDX-License-Identifier: BSD-3-Clause
// Refuses a second thread on an object that belongs to one thread at a time. Without it such a
// program corrupts the object's counters and hangs.
#pragma once

#include <atomic>

namespace caisson::threads {

class OneCaller {
 public:
  // fast: two plain stores and a load. Two calls that begin in the same instant may miss each
  // other, but the following ones do not.
  enum class Check : bool { fast, exact };
  explicit OneCaller(Check check = Check::fast) : check_(check) {}

  // One call under way. False: another one is, so this one must not touch the object.
  class Call {
   public:
    explicit Call(OneCaller& object) : object_(object.enter() ? &object : nullptr) {}
    ~Call() {
      if (object_ != nullptr) object_->busy_.store(false, std::memory_order_release);
    }
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;
    explicit operator bool() const { return object_ != nullptr; }

   private:
    OneCaller* const object_;
  };

 private:
  bool enter() {
    if (check_ == Check::exact) return !busy_.exchange(true, std::memory_order_acquire);
    if (busy_.load(std::memory_order_relaxed)) [[unlikely]]
      return false;
    busy_.store(true, std::memory_order_relaxed);
    return true;
  }

  const Check check_;
  std::atomic<bool> busy_{false};
};

inline constexpr const char* kSecondCallerMessage =
    "another thread is in a call on this object, which belongs to one thread at a time: guard it "
    "with a mutex, or give each thread its own";

}  // namespace caisson::threads
