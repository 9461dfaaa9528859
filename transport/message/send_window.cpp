// SPDX-License-Identifier: BSD-3-Clause
#include "transport/message/send_window.hpp"

#include <algorithm>

#include "base/invariant.hpp"

namespace caisson::transport::message {

namespace {

// While so many short writes are unanswered, further bytes wait until they fill a frame.
constexpr uint32_t kShortWritesMax = 8;

}  // namespace

void SendWindow::extend(Offset end) { end_ = std::max(end_, end); }

void SendWindow::send_commit_after(uint64_t at_ns) {
  commit_at_ns_ = std::min(commit_at_ns_, at_ns + pacer_.two_round_trips_ns());
}

void SendWindow::move(Write& write, Write::State to) {
  if (write.state == Write::State::answered) return;
  CAISSON_INVARIANT((write.state == Write::State::waiting ? waiting_ : in_flight_) != 0,
                    "each open write is counted in its state");
  --(write.state == Write::State::waiting ? waiting_ : in_flight_);
  write.state = to;
  if (to != Write::State::answered) {
    ++(to == Write::State::waiting ? waiting_ : in_flight_);
  } else if (write.bytes < piece_bytes_) {
    --short_;
  }
}

SendWindow::Write* SendWindow::cut(uint64_t now_ns) {
  if (next_ - first_ == kWindowFrames) return nullptr;
  const bool commit_due = now_ns >= commit_at_ns_;
  const uint64_t room = commit_due ? piece_bytes_ - kCacheLineBytes : piece_bytes_;
  const uint64_t bytes = std::min(end_ - cut_, room);
  if (bytes == 0 && !commit_due) return nullptr;
  if (bytes < room && short_ >= kShortWritesMax) return nullptr;
  const bool with_commit = commit_at_ns_ != kNoTime && bytes + sizeof(CommitPart) <= piece_bytes_;
  if (with_commit) commit_at_ns_ = kNoTime;
  // The answer to a new write shows losses just as that to a probe does (RFC 8985, 7.2).
  probe_at_ns_ = now_ns + pacer_.probe_after_ns(probes_);
  CAISSON_INVARIANT(waiting_ + in_flight_ <= next_ - first_, "every open write lies in the window");
  Write& write = at(next_);
  write = {next_++, cut_, 0, static_cast<uint32_t>(bytes), with_commit, Write::State::waiting};
  cut_ = cut_ + bytes;
  ++waiting_;
  if (bytes < piece_bytes_) ++short_;
  return &write;
}

SendWindow::Write* SendWindow::next(uint64_t now_ns) {
  if (now_ns >= loss_at_ns_) find_losses(now_ns);
  if (now_ns >= probe_at_ns_) {
    CAISSON_INVARIANT(first_ != next_, "a probe repeats only a write that has no answer");
    // A probe repeats the oldest write. Its answer shows which others are lost.
    probe_at_ns_ = now_ns + pacer_.probe_after_ns(++probes_);
    return &at(first_);
  }
  if (!pacer_.allows(in_flight_, now_ns)) return nullptr;
  if (waiting_ == 0) return cut(now_ns);
  uint64_t sequence = first_;
  while (at(sequence).state != Write::State::waiting) ++sequence;
  CAISSON_INVARIANT(sequence < next_, "only a write of the window is sent again");
  return &at(sequence);
}

void SendWindow::sent(Write& write, uint64_t number) {
  write.number = number;
  move(write, Write::State::in_flight);
}

void SendWindow::on_answer(const Header& answer, const Arrivals* later, uint64_t now_ns) {
  if (answer.sequence < first_ || answer.sequence > next_) return;
  const uint32_t open_before = waiting_ + in_flight_;
  for (; first_ < answer.sequence; ++first_) {
    move(at(first_), Write::State::answered);
    persisted_ = at(first_).at + at(first_).bytes;
  }
  for (uint64_t sequence = first_ + 1; later != nullptr && sequence < next_; ++sequence) {
    if (later->has(sequence)) move(at(sequence), Write::State::answered);
  }
  CAISSON_INVARIANT(persisted_ <= cut_, "only bytes that were sent count as persisted (P9)");
  const uint32_t answered = open_before - waiting_ - in_flight_;
  if (answer.at > arrived_) {
    arrived_ = answer.at;
    pacer_.on_answer(answered, now_ns - std::min(now_ns, arrived_), now_ns);
  }
  if (answered != 0) probes_ = 0;
  if (first_ == next_) {
    probe_at_ns_ = kNoTime;
    return;
  }
  if (answered != 0) probe_at_ns_ = now_ns + pacer_.probe_after_ns(0);
  if (later != nullptr || at(first_).number < arrived_) loss_at_ns_ = now_ns;
}

void SendWindow::find_losses(uint64_t now_ns) {
  loss_at_ns_ = kNoTime;
  for (uint64_t sequence = first_; sequence < next_; ++sequence) {
    Write& write = at(sequence);
    if (write.state != Write::State::in_flight || write.number >= arrived_) continue;
    if (const uint64_t lost_ns = write.number + pacer_.loss_age_ns(); now_ns < lost_ns) {
      loss_at_ns_ = std::min(loss_at_ns_, lost_ns);
      continue;
    }
    move(write, Write::State::waiting);
    pacer_.on_loss(now_ns);
  }
}

}  // namespace caisson::transport::message
