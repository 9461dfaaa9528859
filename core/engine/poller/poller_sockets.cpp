// SPDX-License-Identifier: BSD-3-Clause
// A poller with sockets gets all its news through the kernel, and sleeps until there is some, or
// until a deadline. It is a task of the node's crew, unless it needs a thread of its own.
#include <sched.h>
#include <sys/eventfd.h>

#include "core/engine/poller/poller.hpp"
#include "core/threads/idle_policy.hpp"
#include "core/threads/scheduling.hpp"

namespace caisson::engine {

namespace {

// Flushes begin, and other tasks run, after so many turns in a row at the latest.
constexpr int kTurnsInARowMax = 4;
constexpr uint64_t kHousekeeperRestsAfterNs = 1'000'000'000;

}  // namespace

bool Poller::needs_own_thread() const {
  return !sockets_ || options_.core >= 0 || options_.priority != 0 ||
         options_.idle != Idle::adaptive;
}

void Poller::join_crew() {
  task_.emplace(crew_, Crew::Kind::poller, [this](SocketEvents events) {
    if (!started_.load(std::memory_order_acquire)) return Crew::kUntilRung;
    fabric_.note(options_.index, events);
    return take_turns();
  });
  fabric_.join(options_.index, *task_);
  mailbox_.parking_place().ring_instead([this] { task_->ring(); });
}

// The sleep is announced before each turn, so that no news falls between the two.
uint64_t Poller::take_turns() {
  threads::ParkingPlace& place = mailbox_.parking_place();
  running_on_.store(sched_getcpu(), std::memory_order_relaxed);
  for (int turns = 0; turns < kTurnsInARowMax; ++turns) {
    place.announce_sleep(transport::WokenBy::any_news);
    if (turn() != 0 || std::exchange(alerted_, false)) worked_ns_ = now_ns_;
    turns_.store(this->turns() + 1, std::memory_order_relaxed);
    const bool rests = now_ns_ - worked_ns_ >= kHousekeeperRestsAfterNs;
    if (events_.producer_sleeps.load() != rests && events_.producer_sleeps.exchange(rests))
      events_.wake_consumer();
    if (const uint64_t ns = pause_ns(); ns != 0 && place.begin_sleep()) {
      naps_.store(naps() + 1, std::memory_order_relaxed);
      detect_at_ns_ = 0;
      return ns;
    }
  }
  return 0;
}

uint64_t Poller::pause_ns() {
  const uint64_t due_ns = std::min(agenda_.due_ns(), detector_.due_ns());
  if (due_ns <= now_ns_) return 0;
  // The heartbeat of a node waits for a turn of each poller (BeatGate).
  const uint64_t most_ns = options_.detection.suspect_after_ns / (options_.alone ? 5 : 20);
  return std::min(
      {due_ns - std::min(due_ns, look_at_clock()), most_ns, fabric_.pause_ns(options_.index)});
}

void Poller::run_with_sockets(threads::RealTimeShare& share) {
  while (!stop_.load()) {
    uint64_t ns = take_turns();
    share.keep(now_ns_);
    const bool spins =
        options_.idle == Idle::busy || ((options_.core >= 0 || options_.idle == Idle::yield) &&
                                        now_ns_ - worked_ns_ < options_.spin_ns);
    if (!spins && options_.idle == Idle::yield) threads::give_way();
    if (spins || options_.idle == Idle::yield || stop_.load()) {
      ns = 0;
      mailbox_.parking_place().end_sleep();
    }
    if (ns > threads::kSleepMaxNs) share.pause();
    await_news(ns);
  }
}

void Poller::await_news(uint64_t ns) {
  eventfd_t rings = 0;
  if (fabric_.await_news(options_.index, bell_, ns)) (void)eventfd_read(bell_, &rings);
}

}  // namespace caisson::engine
