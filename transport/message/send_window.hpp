// SPDX-License-Identifier: BSD-3-Clause
// Cuts the bytes for one target into numbered writes, and decides which write to send next, or to
// send again. It keeps only their places, because the bytes lie in the writer's ring. Pure: no
// clock.
#pragma once

#include "transport/message/frame_format.hpp"
#include "transport/message/pacer.hpp"

namespace caisson::transport::message {

class SendWindow {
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

  SendWindow(Offset from, size_t piece_bytes, uint64_t round_trip_ns)
      : pacer_(round_trip_ns),
        piece_bytes_(piece_bytes),
        end_(from),
        cut_(from),
        persisted_(from) {}

  // The bytes below `end` are to be sent.
  void extend(Offset end);
  // The commit cell goes with the next write that has room for it, or alone two round trips
  // after `at_ns`. An appender that waits for each answer has sent its next write by then.
  void send_commit_after(uint64_t at_ns);

  // The write to send now; null: none. The caller reports with sent() that it has left.
  Write* next(uint64_t now_ns);
  void sent(Write& write, uint64_t number);
  // Takes a genuine `persisted` frame. `later` is null if the frame has no Arrivals.
  void on_answer(const Header& answer, const Arrivals* later, uint64_t now_ns);

  Offset persisted() const { return persisted_; }
  bool idle() const { return first_ == next_ && cut_ == end_ && commit_at_ns_ == kNoTime; }
  // Counts the probes since a write was last answered.
  uint32_t probes() const { return probes_; }

 private:
  static constexpr uint64_t kNoTime = UINT64_MAX;
  Write& at(uint64_t sequence) { return writes_[sequence % kWindowFrames]; }
  Write* cut(uint64_t now_ns);
  void move(Write& write, Write::State to);
  void find_losses(uint64_t now_ns);

  Pacer pacer_;
  const size_t piece_bytes_;
  Offset end_;
  Offset cut_;  // the bytes below belong to writes
  Offset persisted_;
  uint64_t first_ = 0;  // the oldest write without an answer
  uint64_t next_ = 0;
  uint32_t waiting_ = 0;
  uint32_t in_flight_ = 0;
  uint32_t short_ = 0;  // unanswered writes that do not fill their frame
  uint32_t probes_ = 0;
  uint64_t arrived_ = 0;  // the highest frame number that the target has echoed
  uint64_t probe_at_ns_ = kNoTime;
  uint64_t loss_at_ns_ = kNoTime;
  uint64_t commit_at_ns_ = kNoTime;
  std::array<Write, kWindowFrames> writes_;
};

}  // namespace caisson::transport::message
