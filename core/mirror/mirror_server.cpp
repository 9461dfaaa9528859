// SPDX-License-Identifier: BSD-3-Clause
#include "core/mirror/mirror_server.hpp"

#include <system_error>
#include <utility>

#include "base/clock.hpp"
#include "base/own_thread.hpp"
#include "core/mirror/mirror_session.hpp"

namespace caisson::engine {

std::shared_ptr<ClientHandler> MirrorServer::on_client(const std::string& name,
                                                       std::shared_ptr<ClientChannel> channel) try {
  const std::lock_guard lock(mutex_);
  if (stop_) return nullptr;
  if (!thread_.joinable()) thread_ = own_thread("caisson-server", [this] { run(); });
  return arrived_.emplace_back(std::make_shared<MirrorSession>(*this, name, std::move(channel)));
} catch (const std::system_error&) {
  return nullptr;  // the client is told to try again
}

void MirrorServer::ring() {
  rung_.store(true);
  place_.wake();
}

void MirrorServer::stop() {
  std::unique_lock lock(mutex_);
  stop_ = true;
  std::thread ending = std::move(thread_);
  lock.unlock();
  ring();
  if (ending.joinable()) ending.join();
}

void MirrorServer::run() {
  constexpr uint64_t kLongestSleepNs = 60'000'000'000;
  std::vector<std::shared_ptr<MirrorSession>> sessions;
  while (!stop_) {
    rung_.store(false);
    {
      const std::lock_guard lock(mutex_);
      for (auto& session : std::exchange(arrived_, {})) sessions.push_back(std::move(session));
    }
    const uint64_t now_ns = monotonic_ns();
    uint64_t due_ns = now_ns + kLongestSleepNs;
    std::erase_if(sessions, [&](const auto& session) {
      if (session->over()) return true;
      due_ns = std::min(due_ns, session->turn(now_ns));
      return false;
    });
    if (due_ns > now_ns) place_.sleep(due_ns - now_ns, [this] { return !rung_ && !stop_; });
  }
}

}  // namespace caisson::engine
