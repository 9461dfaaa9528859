// SPDX-License-Identifier: BSD-3-Clause
#include "transport/verbs/wake_channel.hpp"

#include <fcntl.h>
#include <poll.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "pmem/persist.hpp"
#include "transport/verbs/verbs_format.hpp"

namespace caisson::transport::verbs {

Result<std::shared_ptr<WakeChannel>> WakeChannel::open(std::shared_ptr<Device> device) {
  const std::shared_ptr<WakeChannel> made(new WakeChannel);
  return made->resume_on(std::move(device)).map([&] { return made; });
}

Result<void> WakeChannel::resume_on(std::shared_ptr<Device> device) {
  Owned<ibv_comp_channel> channel(::ibv_create_comp_channel(device->context()));
  if (!channel || ::fcntl(channel->fd, F_SETFL, O_NONBLOCK) != 0) {
    return fail(Code::no_space, device->name() +
                                    " gives no channel for completions: " + std::strerror(errno) +
                                    "; raise the limit on open files (ulimit -n)");
  }
  replace(std::make_shared<Line>(Line{std::move(device), std::move(channel)}));
  return {};
}

void WakeChannel::leave_device() { replace(nullptr); }

void WakeChannel::replace(std::shared_ptr<const Line> line) {
  const std::lock_guard lock(mutex_);
  line_.swap(line);
  announced_.store(false, std::memory_order_relaxed);
}

void WakeChannel::add(ibv_cq& queue, uint64_t& note) {
  const std::lock_guard lock(mutex_);
  rings_.push_back({&queue, &note});
  announced_.store(false, std::memory_order_relaxed);  // its writer has not been told
}

void WakeChannel::remove(const ibv_cq& queue) {
  const std::lock_guard lock(mutex_);
  std::erase_if(rings_, [&](const Ring& ring) { return ring.queue == &queue; });
}

bool WakeChannel::announce_sleep() {
  const std::lock_guard lock(mutex_);
  ++sleeps_;
  for (const Ring& ring : rings_) {
    if (::ibv_req_notify_cq(ring.queue, 0) != 0) return false;
  }
  for (const Ring& ring : rings_) store_word(*ring.note, sleep_note(sleeps_));
  pmem::full_fence();  // before the poller's last look at its rings
  announced_.store(true, std::memory_order_relaxed);
  return true;
}

void WakeChannel::end_sleep() {
  const std::lock_guard lock(mutex_);
  for (const Ring& ring : rings_) store_word(*ring.note, 0);
  announced_.store(false, std::memory_order_relaxed);
}

bool WakeChannel::await(int bell, uint64_t ns) {
  std::unique_lock lock(mutex_);
  const std::shared_ptr<const Line> line = line_;
  lock.unlock();
  std::array<pollfd, 2> awaited{{{bell, POLLIN, 0}, {line ? line->channel->fd : -1, POLLIN, 0}}};
  const timespec timeout{static_cast<time_t>(ns / 1'000'000'000),
                         static_cast<long>(ns % 1'000'000'000)};
  if (::ppoll(awaited.data(), awaited.size(), &timeout, nullptr) <= 0) return false;
  if (awaited[1].revents != 0) {
    announced_.store(false, std::memory_order_relaxed);
    ibv_cq* queue = nullptr;
    void* context = nullptr;
    // Acknowledged at once, because destroying a queue waits for that.
    while (::ibv_get_cq_event(line->channel.get(), &queue, &context) == 0)
      ::ibv_ack_cq_events(queue, 1);
  }
  return awaited[0].revents != 0;
}

}  // namespace caisson::transport::verbs
