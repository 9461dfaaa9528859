// SPDX-License-Identifier: BSD-3-Clause
#include "core/server/server.hpp"

#include <algorithm>

#include "core/server/session.hpp"
#include "core/threads/waiting.hpp"

namespace caisson::server {

namespace {

// Busy pollers without sockets wake no thread. While answers are outstanding, the server then
// yields its processor until it has been without work for kGiveWayNs. It naps until kNapsNs, and
// after that rests for kRestNs at a time. If it will be woken, it sleeps. It looks after
// kCalledSleepMinNs to kSleepNs for changes that are no news, such as a lost page.
constexpr uint64_t kGiveWayNs = 100'000;
constexpr uint64_t kNapsNs = 50'000'000;
constexpr uint64_t kRestNs = 500'000;
constexpr uint64_t kCalledSleepMinNs = 10'000'000;
constexpr uint64_t kLateLookNs = 20'000'000;
constexpr uint64_t kSleepNs = 250'000'000;

}  // namespace

Server::Server(Host host)
    : host_(std::move(host)), task_(host_.crew, Crew::Kind::server, [this](SocketEvents) {
        return host_.runs_inline ? Crew::kUntilRung : run();
      }) {}

std::shared_ptr<Session> Server::add(std::shared_ptr<Session> session) {
  const std::lock_guard lock(mutex_);
  return stopped_ ? nullptr : arrived_.emplace_back(std::move(session));
}

void Server::ring() { host_.runs_inline ? rung_.store(true) : task_.ring(); }

void Server::stop() {
  task_.stop();
  const std::lock_guard lock(mutex_);
  stopped_ = true;
  for (const auto& session : std::exchange(sessions_, {})) session->end();
  for (const auto& session : std::exchange(arrived_, {})) session->end();
}

bool Server::turn() {
  {
    const std::lock_guard lock(mutex_);
    for (auto& session : arrived_) sessions_.push_back(std::move(session));
    arrived_.clear();
  }
  bool worked = false;
  waiting_ = false;
  std::erase_if(sessions_, [&](const auto& session) {
    worked |= session->turn();
    waiting_ |= session->waiting();
    return session->over();
  });
  return worked;
}

void Server::turn_inline(uint64_t now_ns) {
  if (!(rung_.load() && rung_.exchange(false)) && now_ns < due_ns_) return;
  const bool worked = turn();
  due_ns_ = worked ? 0 : waiting_ ? now_ns + threads::kNapNs : kNoDeadline;
}

uint64_t Server::run() {
  // Read before the turn, so that all later news rings.
  const bool silent = listens_.load() && host_.silent();
  const bool worked = turn();
  const uint64_t now_ns = threads::FastClock::instance().now_ns();
  if (worked) worked_ns_ = now_ns;
  const uint64_t idle_ns = now_ns - worked_ns_;
  listens_.store(waiting_ && (host_.calls || idle_ns >= kNapsNs));
  if (!waiting_) return Crew::kUntilRung;
  if (worked) return 0;
  if (host_.calls)
    return silent ? std::min(std::max(idle_ns, kCalledSleepMinNs), sleep_ns(now_ns)) : 0;
  if (idle_ns >= kNapsNs) return silent ? sleep_ns(now_ns) : kRestNs;
  if (idle_ns >= kGiveWayNs) return threads::kNapNs;
  threads::give_way();
  return 0;
}

uint64_t Server::sleep_ns(uint64_t now_ns) const {
  uint64_t due_ns = now_ns + kSleepNs;
  for (const auto& session : sessions_) due_ns = std::min(due_ns, session->due_ns(now_ns));
  // The answer of a poller may wait for a disk, or for a quorum.
  if (due_ns == 0) return std::clamp((now_ns - worked_ns_) / 32, kRestNs, kLateLookNs);
  return std::max(due_ns, now_ns + kRestNs) - now_ns;
}

}  // namespace caisson::server
