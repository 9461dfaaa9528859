// SPDX-License-Identifier: BSD-3-Clause
#include "core/server/node_server.hpp"

#include "core/client/status_json.hpp"
#include "core/server/node_server_session.hpp"

namespace caisson::server {

NodeServer::NodeServer(engine::EngineImpl& engine)
    : engine_(engine),
      server_(
          std::make_shared<Server>(Server::Host{engine.crew(), engine.options().inline_poller,
                                                engine.first_poller().waiting_room().calls(),
                                                [&engine] { return engine.pollers_silent(); }})),
      appends_(std::make_shared<AppendService>(engine)),
      status_(
          engine.crew(), [&engine] { return client::json_of(engine.status()); },
          [this] { server_->ring(); }) {}

Result<std::unique_ptr<NodeServer>> NodeServer::start(Engine& engine) {
  engine::EngineImpl& impl = engine::EngineAccess::of(engine);
  if (const auto started = impl.crew().start(); !started) return tl::unexpected(started.error());
  std::unique_ptr<NodeServer> made(new NodeServer(impl));
  if (impl.options().inline_poller) {
    engine::Poller& poller = impl.first_poller();
    poller.host([&poller, server = made->server_] { server->turn_inline(poller.now_ns()); });
  } else {
    const auto ring = [server = made->server_, appends = made->appends_] {
      appends->on_news();
      server->on_news();
    };
    for (const auto& poller : impl.pollers())
      poller->call([&](uint64_t) { poller->waiting_room().on_end_of_silence(ring); });
  }
  impl.set_client_acceptor(made.get());
  return made;
}

NodeServer::~NodeServer() {
  engine_.set_client_acceptor(nullptr);
  if (engine_.options().inline_poller) engine_.first_poller().host(nullptr);
  server_->stop();
  appends_->stop();
}

std::shared_ptr<links::ClientHandler> NodeServer::on_client(
    const std::string& name, std::shared_ptr<links::ClientChannel> channel) {
  return server_->add(std::make_shared<ServerSession>(
      engine_, server_, appends_, status_,
      std::make_shared<NodeCaller>(engine_, name, std::move(channel))));
}

void NodeServer::on_change() {
  appends_->forget_closed_logs();
  server_->ring();
}

}  // namespace caisson::server
