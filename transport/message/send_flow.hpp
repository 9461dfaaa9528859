// SPDX-License-Identifier: BSD-3-Clause
// Cuts the bytes for one target into numbered writes, and decides which write to send next. It
// keeps only their places, because the bytes lie in the writer's ring. Pure: no clock.
#pragma once

#include "transport/message/frame_format.hpp"

namespace caisson::transport::message {

class SendFlow {
 public:
  struct Write {
    enum class State : uint8_t { waiting, in_flight, answered };
    uint64_t sequence = 0;
    Offset at;
    uint64_t number = 0;  // of its newest frame; 0: never sent
    uint32_t bytes = 0;
    bool with_commit = false;
    State state = State::waiting;
  };

  virtual ~SendFlow() = default;
  // The bytes below `end` are to be sent.
  virtual void extend(Offset end) = 0;
  // The commit cell goes with the next write that has room for it, or alone a little after `at_ns`.
  // An appender that waits for each answer has sent its next write by then.
  virtual void send_commit_after(uint64_t at_ns) = 0;

  // The write to send now; null: none. The caller reports with sent() that it has left.
  virtual Write* next(uint64_t now_ns) = 0;
  virtual void sent(Write& write, uint64_t number) = 0;
  // Takes a genuine `persisted` frame. `later` is null if the frame has no Arrivals.
  virtual void on_answer(const Header& answer, const Arrivals* later, uint64_t now_ns) = 0;

  virtual Offset persisted() const = 0;
  virtual bool idle() const = 0;
  // Only on an ordered carrier: when next() has a write, provided that the carrier has room.
  virtual uint64_t due_ns() const { return kNoTime; }
  virtual bool has_room() const { return true; }
  // Counts the probes since a write was last answered.
  virtual uint32_t probes() const { return 0; }
  // Writes may be lost for good, so the grant cannot be used any more.
  virtual bool broken() const { return false; }

 protected:
  static constexpr uint64_t kNoTime = UINT64_MAX;
};

}  // namespace caisson::transport::message
