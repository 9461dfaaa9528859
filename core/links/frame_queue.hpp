// SPDX-License-Identifier: BSD-3-Clause
// Frames on their way out, bounded in bytes. Any thread adds them, and the links thread takes them.
#pragma once

#include <cstddef>
#include <deque>
#include <mutex>
#include <string>

namespace caisson::links {

class FrameQueue {
 public:
  enum class Overflow : unsigned char { drop_oldest, refuse };
  enum class Push : unsigned char {
    queued,
    queued_wake,  // queued, and the taker must be told
    full,         // refused; written() will report when there is room again
    closed,
  };

  FrameQueue(size_t bytes_max, Overflow overflow) : bytes_max_(bytes_max), overflow_(overflow) {}

  // A frame is taken even if it alone exceeds bytes_max, provided that the queue is empty.
  Push push(std::string frame);

  // Puts a frame before all others, also beyond bytes_max. The caller is the taker.
  void push_first(std::string frame);

  // Moves frames, each after its 4-byte length, to the end of `out`, until it holds at least
  // `enough_bytes` or nothing is left. The next push asks for a wake again.
  void take(std::string& out, size_t enough_bytes);

  // `bytes` of the frames taken have left. Returns true if at most half of bytes_max is still
  // queued, and either more was queued before, or a push was refused since the last true.
  bool written(size_t bytes);

  bool waits_for_drain() const;  // a push was refused, and written() was not true since

  void keep_newest(size_t frames);
  void close();  // drops everything; push says closed

  size_t bytes() const;  // queued, or taken and not yet written

 private:
  const size_t bytes_max_;
  const Overflow overflow_;
  mutable std::mutex mutex_;
  // Guarded by mutex_.
  std::deque<std::string> frames_;
  size_t bytes_ = 0;
  bool wake_pending_ = false;
  bool refused_ = false;
  bool closed_ = false;
};

inline constexpr size_t kFrameHeaderBytes = 4;

}  // namespace caisson::links
