// SPDX-License-Identifier: BSD-3-Clause
// The appends of one client or engine that no call waits for. A close waits for them, and so does
// the end of the process. Any thread.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "caisson/types.hpp"

namespace caisson::client {

// The wait of a destructor, of close(), and of exit().
inline constexpr uint64_t kLingerNs = 1'000'000'000;

class PendingAppends {
 public:
  PendingAppends();
  ~PendingAppends();
  PendingAppends(const PendingAppends&) = delete;
  PendingAppends& operator=(const PendingAppends&) = delete;

  // Two counts of a stream's entries, which `owner` keeps alive. Appends are pending while
  // `settled` is below `pending_end`.
  struct Stream {
    std::weak_ptr<const void> owner;
    const std::atomic<uint64_t>* pending_end = nullptr;
    const std::atomic<uint64_t>* settled = nullptr;
  };
  void watch(Stream stream);

  // Waits for the appends that are pending now. Runs `meanwhile` instead of sleeping, if it is set.
  void await_close(uint64_t deadline_ns, const std::function<void()>& meanwhile);
  bool closing() const { return closing_.load(); }

  // A pending append was dropped (closed), or has failed when its application takes no more
  // completions. A stream calls this before it counts the append as settled.
  void note_loss(Code code);
  // After the close: see Client::close_within().
  Code outcome() const;

  // The wait of exit(), for all objects of this process.
  static void await_all();

 private:
  void await(uint64_t deadline_ns, const std::function<void()>& meanwhile) const;

  mutable std::mutex mutex_;
  std::vector<Stream> streams_;  // guarded by mutex_
  std::atomic<bool> closing_{false};
  std::atomic<Code> first_loss_{Code::ok};
  PendingAppends* next_ = nullptr;  // in the list of this process
};

}  // namespace caisson::client
