// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/pending_appends.hpp"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <thread>
#include <utility>

#include "base/deadline.hpp"

namespace caisson::client {

namespace {

constexpr auto kPendingLook = std::chrono::microseconds(200);

// The objects of this process, for its exit.
constinit std::mutex g_pending_mutex;
constinit PendingAppends* g_first_pending = nullptr;  // guarded by g_pending_mutex

// Handlers of exit() run in reverse order. This one is set before the program's global
// constructors, so it runs after their destructors, which may append. It runs before a handler of
// OpenSSL, which is either older, or never set (transport/openssl_use.cpp).
[[gnu::constructor(101)]] void await_appends_at_exit() {
  (void)std::atexit(PendingAppends::await_all);
  (void)pthread_atfork(nullptr, nullptr, [] {
    std::construct_at(&g_pending_mutex);  // another thread of the parent may have held it
    g_first_pending = nullptr;
  });
}

}  // namespace

// This thread runs no inline engine, because exit() may have been called on another thread than the
// engine's, or in the middle of a turn.
void PendingAppends::await_all() try {
  const std::lock_guard lock(g_pending_mutex);
  if (g_first_pending == nullptr) return;
  const uint64_t deadline_ns = deadline_in(kLingerNs);
  for (const PendingAppends* each = g_first_pending; each != nullptr; each = each->next_)
    each->await(deadline_ns, nullptr);
} catch (const std::exception&) {  // out of memory; the process ends without the wait
}

PendingAppends::PendingAppends() {
  const std::lock_guard lock(g_pending_mutex);
  next_ = std::exchange(g_first_pending, this);
}

PendingAppends::~PendingAppends() {
  const std::lock_guard lock(g_pending_mutex);
  PendingAppends** link = &g_first_pending;
  while (*link != nullptr && *link != this) link = &(*link)->next_;
  if (*link == this) *link = next_;
}

void PendingAppends::watch(Stream stream) {
  const std::lock_guard lock(mutex_);
  std::erase_if(streams_, [](const Stream& each) { return each.owner.expired(); });
  streams_.push_back(std::move(stream));
}

void PendingAppends::await(uint64_t deadline_ns, const std::function<void()>& meanwhile) const {
  // The ends are read first, so that a thread that goes on appending does not prolong the wait.
  std::vector<std::pair<Stream, uint64_t>> awaited;
  {
    const std::lock_guard lock(mutex_);
    for (const Stream& stream : streams_) {
      if (const auto kept = stream.owner.lock()) awaited.emplace_back(stream, *stream.pending_end);
    }
  }
  // A program that ends after Ctrl-C still gets its appends out.
  const uint64_t interruptible_ns = deadline_in(kLingerNs);
  for (const auto& [stream, end] : awaited) {
    while (const auto kept = stream.owner.lock()) {
      if (*stream.settled >= std::min<uint64_t>(end, *stream.pending_end)) break;
      const uint64_t now_ns = monotonic_ns();
      if (now_ns >= deadline_ns || (now_ns >= interruptible_ns && interrupted())) return;
      meanwhile ? meanwhile() : std::this_thread::sleep_for(kPendingLook);
    }
  }
}

void PendingAppends::await_close(uint64_t deadline_ns, const std::function<void()>& meanwhile) try {
  closing_.store(true);
  await(deadline_ns, meanwhile);
} catch (const std::exception&) {  // out of memory; outcome() reports the appends
}

void PendingAppends::note_loss(Code code) {
  Code none = Code::ok;
  first_loss_.compare_exchange_strong(none, code == Code::closed ? Code::timed_out : code);
}

Code PendingAppends::outcome() const {
  const std::lock_guard lock(mutex_);
  const bool pending = std::ranges::any_of(streams_, [](const Stream& stream) {
    const auto kept = stream.owner.lock();
    return kept != nullptr && *stream.settled < *stream.pending_end;
  });
  const Code lost = first_loss_.load();
  return lost == Code::ok && pending ? Code::timed_out : lost;
}

}  // namespace caisson::client
