// SPDX-License-Identifier: BSD-3-Clause
#include "transport/message/dispatcher.hpp"

namespace caisson::transport::message {

namespace {

// Bounds one call of serve(), so that a flood of frames leaves the poller time for its logs.
constexpr int kBurstsMax = 4;

}  // namespace

uint32_t Dispatcher::add(Channel& channel) {
  channels_.push_back(&channel);
  return static_cast<uint32_t>(channels_.size() - 1);
}

uint32_t Dispatcher::serve() {
  uint32_t work = 0;
  for (int bursts = 0; bursts < kBurstsMax; ++bursts) {
    const size_t count = carrier_.receive(burst_);
    if (count == 0) break;
    look_at_clock();
    std::array<Channel*, kBurstFrames> busy;
    size_t busy_count = 0;
    for (const Bytes bytes : std::span(burst_).first(count)) {
      const auto frame = decode_frame(bytes);
      if (!frame || frame->header.channel >= channels_.size()) continue;
      Channel* const channel = channels_[frame->header.channel];
      if (channel == nullptr || !channel->take(*frame)) continue;
      ++work;
      if (busy_count == 0 || busy[busy_count - 1] != channel) busy[busy_count++] = channel;
    }
    for (size_t i = 0; i < busy_count; ++i) busy[i]->end_burst();
    carrier_.flush();
    if (count < kBurstFrames) break;
  }
  return work;
}

}  // namespace caisson::transport::message
