// SPDX-License-Identifier: BSD-3-Clause
// Measures the least time that replication by frames can take. A loop sends frames as large as the
// fabric's to every follower, through the engine's own carrier, and each follower answers a burst
// with one frame. No frame is authenticated or stored, and there is no log.
#pragma once

#include <functional>
#include <random>
#include <vector>

#include "core/engine/fault_hooks.hpp"
#include "transport/message/frame_format.hpp"

namespace caisson::bench {

// Stands between the only poller of this process and its carrier. Thread: that poller's.
class FrameLoop final : private engine::FaultHooks, private transport::message::Carrier {
 public:
  // Call it before the engine is opened. On a follower, nothing else is to be done.
  static FrameLoop& install();

  // As verbs::BareLoop::run(). The engine does not run meanwhile.
  Result<uint64_t> run(uint64_t bytes, uint32_t inflight, uint32_t needed, uint64_t slice_ns,
                       const std::function<void(uint64_t)>& took);
  // Drops this share of the engine's frames, of those that it sends and of those that it receives.
  void lose(double share) { lose_below_ = static_cast<uint64_t>(share * std::minstd_rand::max()); }
  // The frames that engine and loop have sent so far.
  uint64_t frames() const { return frames_; }

 private:
  using Bytes = transport::message::Bytes;
  using Burst = std::span<Bytes, transport::message::kBurstFrames>;
  // The front of the loop's frames. An answer repeats that of the newest frame.
  struct Stamp {
    uint32_t magic;
    uint32_t target;  // its index
    uint64_t frames;  // sent to it so far
    uint64_t end;     // of the bytes that they have carried
  };
  struct Target {
    transport::message::Destination destination;
    Stamp sent{};
    Stamp answered{};
  };

  Carrier& carrier(Carrier& made) override;
  uint64_t address() const override { return inner_->address(); }
  size_t frame_bytes_max() const override { return inner_->frame_bytes_max(); }
  std::byte* reserve(transport::message::Destination to, size_t frame_bytes) override;
  void flush() override { inner_->flush(); }
  size_t receive(Burst out) override;

  bool lost() { return lose_below_ != 0 && random_() < lose_below_; }
  bool send(const Target& target, const Stamp& stamp, size_t payload_bytes);
  void send_due(Target& target);
  bool take_answers();
  uint32_t holders(uint64_t end) const;

  Carrier* inner_ = nullptr;
  std::vector<Target> targets_;  // the peers to which the engine has sent
  ReplicaSet known_;
  uint64_t end_ = 0;  // of the bytes of all operations so far
  uint64_t frames_ = 0;
  uint64_t lose_below_ = 0;
  std::minstd_rand random_;
  std::array<Bytes, transport::message::kBurstFrames> burst_;
  std::array<std::byte, transport::message::kFrameBytesMax> scratch_{};
};

}  // namespace caisson::bench
