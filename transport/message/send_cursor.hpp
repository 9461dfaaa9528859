// SPDX-License-Identifier: BSD-3-Clause
// The flow over an ordered carrier. It sends each write once, and all of them in one connection.
// The ring is its queue: in a crowded carrier, a write waits until the one before has left. The
// logs of a connection therefore take turns, and a catch-up hardly delays the others.
#pragma once

#include "transport/message/connection.hpp"
#include "transport/message/send_flow.hpp"

namespace caisson::transport::message {

class SendCursor final : public SendFlow {
 public:
  SendCursor(const Connection& connection, Offset from)
      : connection_(connection), end_(from), cut_(from), persisted_(from) {}

  void extend(Offset end) override { end_ = std::max(end_, end); }
  void send_commit_after(uint64_t at_ns) override;
  Write* next(uint64_t now_ns) override;
  void sent(Write& write, uint64_t number) override;
  void on_answer(const Header& answer, const Arrivals* later, uint64_t now_ns) override;

  Offset persisted() const override { return persisted_; }
  bool idle() const override { return persisted_ == end_ && commit_at_ns_ == kNoTime; }
  uint64_t due_ns() const override;
  bool has_room() const override;
  bool broken() const override {
    return used_.number != 0 && connection_.stream().number != used_.number;
  }

 private:
  const Connection& connection_;
  Stream used_;  // as it was after the last write
  Offset end_;
  Offset cut_;  // the bytes below are sent
  Offset persisted_;
  uint64_t sequence_ = 0;
  uint64_t commit_at_ns_ = kNoTime;
  uint64_t gathers_until_ns_ = 0;  // only a full write leaves before this time
  uint64_t asked_ns_ = 0;          // of the last next()
  Write write_;
};

}  // namespace caisson::transport::message
