// SPDX-License-Identifier: BSD-3-Clause
// Carries the messages of a node's logs to the other nodes, and hands each one that arrives to the
// part that it is for. No call blocks.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <vector>

#include "core/control/wire.hpp"
#include "core/engine/logs/log_table.hpp"
#include "core/engine/messages/client_acceptor.hpp"
#include "core/engine/messages/direct_messages.hpp"
#include "core/engine/messages/endpoint_exchange.hpp"
#include "core/engine/poller/poller.hpp"
#include "core/engine/reports/engine_housekeeper.hpp"
#include "core/links/links.hpp"

namespace caisson::engine {

class HealthKeeper;
class StateCourier;
class Steward;

class Router final : public links::LinksHandler, private DirectMessageHandler {
 public:
  // The pollers do not run yet. All arguments stay until pollers and links have stopped.
  Router(const EngineOptions& options, Fabric& fabric,
         const std::vector<std::unique_ptr<Poller>>& pollers, const LogTable& logs,
         StateCourier& courier, HealthKeeper& health, Steward& steward, Housekeeper& housekeeper);

  // Without links, the messages that would go by them are dropped.
  void send_by(links::Links* links) { links_.store(links, std::memory_order_release); }
  links::Links* links() const { return links_.load(std::memory_order_acquire); }
  void send_by_link(ReplicaId to, std::string frame) const;
  const DirectMessages& direct_messages() const { return direct_messages_; }

  // The parts by which the log with this id reaches its peers.
  std::unique_ptr<control::Outbox> outbox_for(uint64_t log, Poller& poller) const;
  std::unique_ptr<EndpointExchange> exchange_for(transport::Introducible& part, uint64_t log) const;
  EndpointExchange& node_exchange() const { return *node_exchange_; }  // for the first poller

  // Clients are refused while there is no acceptor. Returns only once the old one is no longer
  // being called.
  void set_client_acceptor(ClientAcceptor* acceptor);
  void tell_acceptor();

 private:
  void on_frame(ReplicaId from, std::string frame) override;
  void on_link(ReplicaId peer, bool up) override;
  void on_link_key(ReplicaId peer, links::LinkHalf half, const links::LinkKey* key) override;
  void on_socket(ReplicaId peer, links::SocketEnds ends,
                 std::unique_ptr<transport::OpenSocket> socket) override {
    fabric_.take_socket(peer, ends, std::move(socket));
  }
  std::shared_ptr<links::ClientHandler> on_client(
      const std::string& name, std::shared_ptr<links::ClientChannel> channel) override;
  void on_problem(const Error& error) override { housekeeper_.problem(error); }
  void on_direct_message(ReplicaId from, const std::string& frame, Poller& here,
                         uint64_t now_ns) override;

  void note_stray(ReplicaId from);
  void take(ReplicaId from, std::span<const std::byte> message);
  void take_introduction(ReplicaId from, const std::string& frame);
  void take_piece(ReplicaId from, std::string frame);
  void take_direct_message(ReplicaId from, std::span<const std::byte> message, Poller& here,
                           uint64_t now_ns);
  // The log that a control message is for. Null if this node has no such log, or if the message
  // names another sender.
  SharedLog addressee(ReplicaId from, const control::Envelope& envelope) const;
  static void mail(LogImpl& log, ReplicaId from, control::Message message);  // to the log's poller

  const EngineOptions& options_;
  Fabric& fabric_;
  const std::vector<std::unique_ptr<Poller>>& pollers_;
  const LogTable& logs_;
  StateCourier& courier_;
  HealthKeeper& health_;
  Steward& steward_;
  Housekeeper& housekeeper_;
  std::atomic<links::Links*> links_{nullptr};
  DirectMessages direct_messages_;
  const std::unique_ptr<EndpointExchange> node_exchange_;  // of the heartbeats
  std::atomic<uint32_t> introductions_waiting_{0};
  std::mutex acceptor_mutex_;
  ClientAcceptor* acceptor_ = nullptr;  // guarded by acceptor_mutex_
};

}  // namespace caisson::engine
