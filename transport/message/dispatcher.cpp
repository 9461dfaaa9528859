// SPDX-License-Identifier: BSD-3-Clause
#include "transport/message/dispatcher.hpp"

#include <utility>

#include "base/invariant.hpp"

namespace caisson::transport::message {

namespace {

// Bounds one call of serve(), so that a flood of frames leaves the poller time for its logs.
constexpr int kBurstsMax = 4;
constexpr size_t kOrderedBytesMax = size_t{1} << 20;

}  // namespace

uint32_t Dispatcher::add(Channel& channel) {
  if (const auto free = std::ranges::find(slots_, nullptr, &Slot::channel); free != slots_.end()) {
    *free = {&channel, free->number + kSlotsMax};
    return free->number;
  }
  slots_.push_back({&channel, static_cast<uint32_t>(slots_.size())});
  awaiting_room_.reserve(slots_.capacity());
  return slots_.back().number;
}

void Dispatcher::await_room(uint32_t number) {
  if (std::ranges::count(awaiting_room_, number) == 0) awaiting_room_.push_back(number);
}

void Dispatcher::wake_channels() {
  const auto wake = [](Channel* channel) {
    if (channel != nullptr) channel->wake();
  };
  if (const uint64_t now = carrier_.changes(); std::exchange(changes_, now) != now)
    std::ranges::for_each(slots_, wake, &Slot::channel);
  for (const uint32_t number : awaiting_room_) wake(find(number));
  awaiting_room_.clear();
}

uint32_t Dispatcher::serve() {
  const bool ordered = carrier_.ordered();
  size_t received_bytes = 0;
  uint32_t work = 0;
  for (int bursts = 0; ordered ? received_bytes < kOrderedBytesMax : bursts < kBurstsMax;
       ++bursts) {
    const size_t count = carrier_.receive(burst_);
    CAISSON_INVARIANT(count <= kBurstFrames, "a carrier delivers one burst at a time");
    if (count == 0) break;
    look_at_clock();
    std::array<Channel*, kBurstFrames> busy;
    size_t busy_count = 0;
    for (const Bytes bytes : std::span(burst_).first(count)) {
      received_bytes += bytes.size();
      const auto frame = decode_frame(bytes);
      if (!frame) continue;
      Channel* const channel = find(frame->header.channel);
      if (channel == nullptr || !channel->take(*frame)) continue;
      ++work;
      if (busy_count == 0 || busy[busy_count - 1] != channel) busy[busy_count++] = channel;
    }
    for (size_t i = 0; i < busy_count; ++i) busy[i]->end_burst();
    flush();
    if (count < kBurstFrames && !ordered) break;
  }
  if (ordered) wake_channels();
  return work;
}

}  // namespace caisson::transport::message
