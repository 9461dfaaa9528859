// SPDX-License-Identifier: BSD-3-Clause
#include "core/mirror/dial_queue.hpp"

#include <utility>

namespace caisson::mirror {

void DialQueue::add(const std::string& address, std::weak_ptr<void> wish,
                    links::Links::OnSource done) {
  const std::lock_guard lock(mutex_);
  Source& source = sources_[address];
  source.waiting.push_back({std::move(wish), std::move(done)});
  go_on(address, source);
}

void DialQueue::go_on(const std::string& address, Source& source) {
  for (; source.under_way < kUnderWayMax && !source.waiting.empty(); source.waiting.pop_front()) {
    Waiting& next = source.waiting.front();
    if (next.wish.expired()) continue;
    ++source.under_way;
    dial_(address, [this, address, &source, done = std::move(next.done)](auto socket) {
      std::unique_lock lock(mutex_);
      --source.under_way;
      // The others would fail alike, each after a time limit of its own.
      const auto failed = socket ? std::deque<Waiting>() : std::exchange(source.waiting, {});
      go_on(address, source);
      lock.unlock();
      for (const Waiting& each : failed) each.done(tl::unexpected(socket.error()));
      done(std::move(socket));
    });
  }
}

}  // namespace caisson::mirror
