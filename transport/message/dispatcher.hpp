// SPDX-License-Identifier: BSD-3-Clause
// Hands the frames that reach one poller to its logs and heartbeats. It never calls the core, so a
// poller can go on serving its peers while the core waits for an answer.
#pragma once

#include <algorithm>
#include <functional>
#include <vector>

#include "transport/message/frame_format.hpp"

namespace caisson::transport::message {

// The receiver of the frames that carry one channel number.
class Channel {
 public:
  virtual ~Channel() = default;
  // The tag of `frame` is not checked yet. True: the frame was work, and asks for end_burst().
  virtual bool take(const Frame& frame) = 0;
  // Called at least once after the last frame of a burst.
  virtual void end_burst() {}
  // A connection has begun or ended, or may have room again.
  virtual void wake() {}
};

// Thread: the poller's. Carrier and platform outlive the dispatcher, which outlives its channels.
class Dispatcher {
 public:
  Dispatcher(Carrier& carrier, Platform& platform) : carrier_(carrier), platform_(platform) {}

  // Returns the number of the channel. A number returns only after 65,536 further channels.
  uint32_t add(Channel& channel);
  void remove(uint32_t number) {
    if (find(number) != nullptr) slots_[number % kSlotsMax].channel = nullptr;
  }

  // Serves the frames that have arrived. Returns how many of them were work.
  uint32_t serve();
  // Sends the frames of the channels. Between gather() and send(), they wait, and leave together.
  void flush() {
    if (!gathers_) carrier_.flush();
  }
  void gather() { gathers_ = true; }
  void send() {
    gathers_ = false;
    flush();
  }
  // The next serve() wakes this channel.
  void await_room(uint32_t number);
  // Called while the poller waits for an answer. Its heartbeat has to go on, or one dead peer would
  // make the others suspect this node.
  std::function<void()> while_waiting = [] {};

  Carrier& carrier() const { return carrier_; }
  Platform& platform() const { return platform_; }
  // The time of the last look at the clock. It never goes back.
  uint64_t now_ns() const { return now_ns_; }
  uint64_t look_at_clock() { return now_ns_ = std::max(now_ns_, platform_.now_ns()); }

 private:
  static constexpr uint32_t kSlotsMax = 1 << 16;
  struct Slot {
    Channel* channel;  // null: free
    uint32_t number;   // its index, plus kSlotsMax for each earlier channel here
  };

  Channel* find(uint32_t number) const {
    const uint32_t index = number % kSlotsMax;
    return index < slots_.size() && slots_[index].number == number ? slots_[index].channel
                                                                   : nullptr;
  }
  void wake_channels();

  Carrier& carrier_;
  Platform& platform_;
  std::vector<Slot> slots_;
  std::vector<uint32_t> awaiting_room_;
  uint64_t changes_ = 0;  // of the carrier
  bool gathers_ = false;
  std::array<Bytes, kBurstFrames> burst_;
  uint64_t now_ns_ = 0;
};

}  // namespace caisson::transport::message
