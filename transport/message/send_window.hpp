// SPDX-License-Identifier: BSD-3-Clause
// The flow over a carrier that loses frames. It paces the writes, and sends lost ones again.
#pragma once

#include "transport/message/pacer.hpp"
#include "transport/message/send_flow.hpp"

namespace caisson::transport::message {

class SendWindow final : public SendFlow {
 public:
  SendWindow(Offset from, size_t piece_bytes, uint64_t round_trip_ns)
      : pacer_(round_trip_ns),
        piece_bytes_(piece_bytes),
        end_(from),
        cut_(from),
        persisted_(from) {}

  void extend(Offset end) override;
  void send_commit_after(uint64_t at_ns) override;  // alone after two round trips
  Write* next(uint64_t now_ns) override;
  void sent(Write& write, uint64_t number) override;
  void on_answer(const Header& answer, const Arrivals* later, uint64_t now_ns) override;

  Offset persisted() const override { return persisted_; }
  bool idle() const override { return first_ == next_ && cut_ == end_ && commit_at_ns_ == kNoTime; }
  uint32_t probes() const override { return probes_; }

 private:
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
