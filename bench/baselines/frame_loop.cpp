// SPDX-License-Identifier: BSD-3-Clause
#include "bench/baselines/frame_loop.hpp"

#include <algorithm>

#include "bench/harness/ticks.hpp"

namespace caisson::bench {

namespace {

namespace message = transport::message;

// Their first byte is no version of the fabric's frames.
constexpr uint32_t kBareWrite = 0x575242ba, kBareAnswer = 0x415242ba;
constexpr uint64_t kBareWindowFrames = message::kWindowFrames / 2;  // the most that the fabric has
constexpr uint64_t kBareStayNs = 20'000;  // as long as an idle poller spins
constexpr uint64_t kBareRepeatNs = 10'000'000;
constexpr uint64_t kBareRepeatsMax = 500;

}  // namespace

FrameLoop& FrameLoop::install() {
  static FrameLoop loop;
  engine::set_fault_hooks(loop);
  return loop;
}

message::Carrier& FrameLoop::carrier(Carrier& made) {
  inner_ = &made;
  return *this;
}

std::byte* FrameLoop::reserve(message::Destination to, size_t frame_bytes) {
  if (!known_.has(to.node)) [[unlikely]] {
    known_.add(to.node);
    targets_.push_back({to, {kBareWrite, static_cast<uint32_t>(targets_.size()), 0, 0}});
  }
  std::byte* const out = lost() ? scratch_.data() : inner_->reserve(to, frame_bytes);
  frames_ += out != nullptr;
  return out;
}

// On a follower, stays here while the loop's frames come, so that the engine does not delay them.
size_t FrameLoop::receive(Burst out) {
  for (uint64_t stay_until_ns = 0;;) {
    size_t kept = 0;
    Stamp newest{};
    for (const Bytes frame : out.first(inner_->receive(out))) {
      if (frame.size() >= sizeof(Stamp) && message::load<uint32_t>(frame) == kBareWrite) {
        newest = message::load<Stamp>(frame);
      } else if (!lost()) {
        out[kept++] = frame;
      }
    }
    if (newest.magic != 0) {
      newest.magic = kBareAnswer;
      for (const Target& target : targets_) {
        if (target.destination.node == ReplicaId{1})
          send(target, newest, sizeof(transport::TargetCellWords));
      }
      inner_->flush();
      stay_until_ns = monotonic_ns() + kBareStayNs;
    }
    if (kept != 0 || stay_until_ns == 0 || monotonic_ns() >= stay_until_ns) return kept;
  }
}

bool FrameLoop::send(const Target& target, const Stamp& stamp, size_t payload_bytes) {
  std::byte* const out =
      inner_->reserve(target.destination, message::kOverheadBytes + payload_bytes);
  if (out == nullptr) return false;
  std::memcpy(out, &stamp, sizeof stamp);
  std::memcpy(out + sizeof stamp, scratch_.data(),
              message::kOverheadBytes - sizeof stamp + payload_bytes);
  ++frames_;
  return true;
}

void FrameLoop::send_due(Target& target) {
  if (target.sent.end == end_) return;
  const size_t piece = message::piece_bytes_of(frame_bytes_max());
  const uint64_t most = std::min(target.answered.frames + kBareWindowFrames,
                                 target.sent.frames + message::kBurstFrames);
  while (target.sent.end < end_ && target.sent.frames < most) {
    Stamp next = target.sent;
    ++next.frames;
    next.end = std::min(end_, next.end + piece);
    if (!send(target, next, next.end - target.sent.end)) break;
    target.sent = next;
  }
  inner_->flush();
}

bool FrameLoop::take_answers() {
  bool any = false;
  for (const Bytes frame : std::span(burst_).first(inner_->receive(burst_))) {
    if (frame.size() < sizeof(Stamp)) continue;
    const auto stamp = message::load<Stamp>(frame);
    if (stamp.magic != kBareAnswer || stamp.target >= targets_.size()) continue;
    if (stamp.frames <= targets_[stamp.target].answered.frames) continue;
    targets_[stamp.target].answered = stamp;
    any = true;
  }
  return any;
}

uint32_t FrameLoop::holders(uint64_t end) const {
  return static_cast<uint32_t>(std::ranges::count_if(
      targets_, [&](const Target& target) { return target.answered.end >= end; }));
}

Result<uint64_t> FrameLoop::run(uint64_t bytes, uint32_t inflight, uint32_t needed,
                                uint64_t slice_ns, const std::function<void(uint64_t)>& took) {
  const auto in_ticks = [](uint64_t ns) {
    return static_cast<uint64_t>(static_cast<double>(ns) * ticks_per_ns());
  };
  const uint64_t repeat_after = in_ticks(kBareRepeatNs), until = ticks() + in_ticks(slice_ns),
                 first = end_;
  std::vector<uint64_t> began(inflight);
  uint64_t begun = 0, done = 0, repeats = 0, now = ticks();
  // The slowest follower gets all bytes, too, before the slice ends.
  while (now < until || holders(end_) < targets_.size()) {
    for (; now < until && begun - done < inflight; ++begun, end_ += bytes)
      began[begun % inflight] = now;
    for (Target& target : targets_) send_due(target);
    if (take_answers()) {
      now = ticks();
      repeats = 0;
      for (; done < begun && holders(first + (done + 1) * bytes) >= needed; ++done)
        took(now - began[done % inflight]);
    } else if (__rdtsc() - now > (repeats + 1) * repeat_after) {
      if (++repeats > kBareRepeatsMax)
        return fail(Code::timed_out, "a follower does not answer the bare loop: see its log");
      for (const Target& target : targets_) send(target, target.sent, 0);
      inner_->flush();
    }
  }
  return done;
}

}  // namespace caisson::bench
