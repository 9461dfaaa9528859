// SPDX-License-Identifier: BSD-3-Clause
// Serves the clients of a node, beside its engine. Their appends go to the AppendService, and their
// other requests to the Server.
#pragma once

#include <memory>
#include <string>

#include "caisson/caisson.hpp"
#include "core/engine/messages/client_acceptor.hpp"
#include "core/server/status_writer.hpp"

namespace caisson::engine {
class EngineImpl;
}

namespace caisson::server {

class AppendService;
class Server;

class NodeServer final : public engine::ClientAcceptor {
 public:
  // Serves until this object ends, which must be before the engine closes.
  static Result<std::unique_ptr<NodeServer>> start(Engine& engine);
  ~NodeServer() override;
  NodeServer(const NodeServer&) = delete;
  NodeServer& operator=(const NodeServer&) = delete;

  std::shared_ptr<links::ClientHandler> on_client(
      const std::string& name, std::shared_ptr<links::ClientChannel> channel) override;
  void on_change() override;

 private:
  explicit NodeServer(engine::EngineImpl& engine);

  engine::EngineImpl& engine_;
  const std::shared_ptr<Server> server_;
  const std::shared_ptr<AppendService> appends_;
  StatusWriter status_;
};

}  // namespace caisson::server
