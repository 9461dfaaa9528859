// SPDX-License-Identifier: BSD-3-Clause
// Serves clients that connect to the engine's port; see NodeServer.
#pragma once

#include <memory>
#include <string>

#include "core/links/links.hpp"

namespace caisson::engine {

class ClientAcceptor {
 public:
  virtual ~ClientAcceptor() = default;
  // Called on the thread of the links. Null: the client is refused.
  virtual std::shared_ptr<links::ClientHandler> on_client(
      const std::string& name, std::shared_ptr<links::ClientChannel> channel) = 0;
  virtual void on_change() {}  // see EngineImpl::tell_clients(). Any thread but a poller's
};

}  // namespace caisson::engine
