// SPDX-License-Identifier: BSD-3-Clause
// Serves the clients of a node, beside its engine. Clients come over the links. Their appends go to
// the AppendService. For the other requests the server has a thread of its own, which no poller
// ever wakes. With an inline poller it runs at the end of that poller's turns instead.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "caisson/caisson.hpp"
#include "core/engine/engine_impl.hpp"
#include "core/links/links.hpp"

namespace caisson::engine {

class AppendService;
class ServerBell;
class ServerSession;

class NodeServer final : public ClientAcceptor {
 public:
  // Serves until this object ends, which must be before the engine closes.
  static Result<std::unique_ptr<NodeServer>> start(Engine& engine);
  ~NodeServer() override;
  NodeServer(const NodeServer&) = delete;
  NodeServer& operator=(const NodeServer&) = delete;

  std::shared_ptr<ClientHandler> on_client(const std::string& name,
                                           std::shared_ptr<ClientChannel> channel) override;

 private:
  explicit NodeServer(EngineImpl& engine);
  void run();
  bool turn();  // true: there was work
  void turn_inline();
  bool pollers_silent() const;
  uint64_t sleep_ns(uint64_t now_ns) const;
  void rest(uint64_t idle_ns, uint64_t longest_ns);

  EngineImpl& engine_;
  const std::shared_ptr<ServerBell> bell_;
  const std::shared_ptr<AppendService> appends_;
  std::mutex mutex_;
  std::vector<std::shared_ptr<ServerSession>> arrived_;  // guarded by mutex_
  std::atomic<bool> stop_{false};
  std::vector<std::shared_ptr<ServerSession>> sessions_;  // the server thread's
  bool waiting_ = false;                                  // a session has to look for answers
  uint64_t due_ns_ = 0;                                   // of the next inline turn
  std::thread thread_;
};

}  // namespace caisson::engine
