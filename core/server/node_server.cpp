// SPDX-License-Identifier: BSD-3-Clause
#include "core/server/node_server.hpp"

#include <sys/prctl.h>

#include <algorithm>
#include <system_error>

#include "base/own_thread.hpp"
#include "core/server/node_server_session.hpp"
#include "core/threads/clock.hpp"
#include "core/threads/scheduling.hpp"
#include "core/threads/waiting.hpp"

namespace caisson::engine {

namespace {

// While answers are outstanding, the thread yields its processor until it has been without work for
// kGiveWayNs. It then naps until kNapsNs, and after that rests for kRestNs at a time. While all
// pollers sleep, it sleeps, too. It looks after kSleepNs for changes that wake no poller, such as a
// lost page.
constexpr uint64_t kGiveWayNs = 100'000;
constexpr uint64_t kNapsNs = 50'000'000;
constexpr uint64_t kRestNs = 500'000;
constexpr uint64_t kSleepNs = 250'000'000;

}  // namespace

NodeServer::NodeServer(EngineImpl& engine)
    : engine_(engine),
      bell_(std::make_shared<ServerBell>()),
      appends_(std::make_shared<AppendService>(engine)) {}

Result<std::unique_ptr<NodeServer>> NodeServer::start(Engine& engine) {
  EngineImpl& impl = EngineAccess::of(engine);
  std::unique_ptr<NodeServer> server(new NodeServer(impl));
  try {
    if (impl.options().inline_poller) {
      impl.first_poller().host([raw = server.get()] { raw->turn_inline(); });
    } else {
      const auto ring = [bell = server->bell_, appends = server->appends_] {
        appends->on_news();
        if (bell->for_pollers.load()) bell->ring();
      };
      for (const auto& poller : impl.pollers()) {
        poller->call([&](uint64_t) { poller->waiting_room().on_end_of_silence(ring); });
      }
      server->thread_ = own_thread("caisson-server", [raw = server.get()] { raw->run(); });
    }
  } catch (const std::system_error& error) {
    return fail(Code::io, std::string("cannot start the server thread: ") + error.what());
  }
  impl.set_client_acceptor(server.get());
  return server;
}

NodeServer::~NodeServer() {
  engine_.set_client_acceptor(nullptr);
  stop_.store(true, std::memory_order_release);
  bell_->ring();
  if (thread_.joinable()) thread_.join();
  if (engine_.options().inline_poller) engine_.first_poller().host(nullptr);
  appends_->stop();
  for (const auto& session : sessions_) session->end();
  for (const auto& session : arrived_) session->end();
}

std::shared_ptr<ClientHandler> NodeServer::on_client(const std::string& name,
                                                     std::shared_ptr<ClientChannel> channel) {
  auto session = std::make_shared<ServerSession>(
      engine_, bell_, appends_, std::make_shared<Caller>(engine_, name, std::move(channel)));
  {
    const std::lock_guard lock(mutex_);
    arrived_.push_back(session);
  }
  bell_->ring();
  return session;
}

bool NodeServer::turn() {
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

void NodeServer::turn_inline() {
  const uint64_t now_ns = engine_.first_poller().now_ns();
  if (!bell_->take() && now_ns < due_ns_) return;
  const bool worked = turn();
  due_ns_ = worked ? 0 : waiting_ ? now_ns + kNapNs : kNever;
}

void NodeServer::run() {
  prctl(PR_SET_TIMERSLACK, 1UL, 0UL, 0UL, 0UL);
  prefer_short_turns();
  uint64_t idle_since_ns = Clock::instance().now_ns();
  while (!stop_.load(std::memory_order_acquire)) {
    // Read before the turn, so that all later news rings the bell.
    const bool silent = bell_->for_pollers.load() && pollers_silent();
    const bool worked = turn();
    const uint64_t now_ns = Clock::instance().now_ns();
    if (worked) idle_since_ns = now_ns;
    const uint64_t idle_ns = now_ns - idle_since_ns;
    const bool called = engine_.first_poller().waiting_room().calls();
    bell_->for_pollers.store(waiting_ && (called || idle_ns >= kNapsNs));
    if (worked) continue;
    if (!called || !waiting_) {
      rest(idle_ns, silent ? sleep_ns(now_ns) : kRestNs);
    } else if (silent) {
      // Pollers that call do not know of all that clients wait for.
      bell_->wait(std::clamp(idle_ns / 8, kRestNs, sleep_ns(now_ns)));
    }
  }
}

bool NodeServer::pollers_silent() const {
  return std::ranges::all_of(engine_.pollers(),
                             [](const auto& poller) { return poller->waiting_room().silent(); });
}

uint64_t NodeServer::sleep_ns(uint64_t now_ns) const {
  uint64_t due_ns = now_ns + kSleepNs;
  for (const auto& session : sessions_) due_ns = std::min(due_ns, session->due_ns(now_ns));
  return std::max(due_ns, now_ns + kRestNs) - now_ns;
}

// Busy pollers wake no other thread, so this one looks for their answers. Everything else wakes it.
void NodeServer::rest(uint64_t idle_ns, uint64_t longest_ns) {
  if (!waiting_) return bell_->wait(kNever);
  if (idle_ns < kGiveWayNs) return give_way();
  if (idle_ns < kNapsNs) return nap();
  bell_->wait(longest_ns);
}

}  // namespace caisson::engine
