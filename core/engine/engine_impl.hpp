// SPDX-License-Identifier: BSD-3-Clause
// An open engine: it puts pollers, logs and links together, and takes them apart.
#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <mutex>
#include <nlohmann/json_fwd.hpp>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "caisson/caisson.hpp"
#include "core/client/remote_log.hpp"
#include "core/control/wire.hpp"
#include "core/engine/engine_directory.hpp"
#include "core/engine/engine_housekeeper.hpp"
#include "core/engine/log_backend.hpp"
#include "core/engine/log_impl.hpp"
#include "core/engine/poller.hpp"
#include "core/engine/state_courier.hpp"
#include "core/links/certificate_keeper.hpp"
#include "core/links/links.hpp"
#include "core/threads/placement.hpp"

namespace caisson::engine {

// Serves clients that connect to the engine's port; see NodeServer.
class ClientAcceptor {
 public:
  virtual ~ClientAcceptor() = default;
  // Called on the thread of the links. Null: the client is refused.
  virtual std::shared_ptr<ClientHandler> on_client(const std::string& name,
                                                   std::shared_ptr<ClientChannel> channel) = 0;
};

using Creation = Engine::Creation;

class EngineImpl final : private LinksHandler, private DirectMessageHandler {
 public:
  static Result<void> create(const EngineOptions& options, Creation creation);
  static Result<std::unique_ptr<EngineImpl>> open(const EngineOptions& options);
  ~EngineImpl() override;
  EngineImpl(const EngineImpl&) = delete;
  EngineImpl& operator=(const EngineImpl&) = delete;

  Result<Log*> open_log(std::string_view name);
  uint32_t poll();
  Code wait_ready(uint64_t timeout_ns);
  std::string status_json() const;
  // Takes new certificate files at once, and reopens the log file, which may have been moved away.
  // Any thread.
  void refresh();
  void close();

  const EngineOptions& options() const { return options_; }
  LogImpl* find_log(std::string_view name) const;
  const std::vector<std::unique_ptr<LogImpl>>& logs() const { return logs_; }
  ClientContext& forwarding() const { return *forwarding_; }
  Fabric& fabric() const { return *fabric_; }
  bool closed() const { return closed_.load(std::memory_order_acquire); }
  // Clients are refused while there is no acceptor. Returns only once the old one is no longer
  // being called.
  void set_client_acceptor(ClientAcceptor* acceptor);
  // Ends `server` when the engine closes.
  void keep(std::unique_ptr<ClientAcceptor> server) { server_ = std::move(server); }
  void on_links_thread(uint64_t after_ns, std::function<void()> job) {
    links_->later(after_ns, std::move(job));
  }
  Poller& first_poller() const { return *pollers_.front(); }
  ReplicaSet suspected() const { return first_poller().suspected_by_node(); }
  void report(const Error& error) {
    if (housekeeper_ != nullptr) housekeeper_->problem(error);
  }

 private:
  class LinkOutbox;
  explicit EngineImpl(const EngineOptions& options);
  Result<void> start();
  Result<void> make_pollers();
  Result<void> open_logs();
  void make_courier();
  Result<void> start_links();
  void look_after_certificates();  // called by the housekeeper
  nlohmann::json certificates_json() const;
  Result<LogParts> open_parts(const LogOptions& log, Poller& poller);
  void keep_marks(Housekeeper& keeper);

  void on_frame(ReplicaId from, std::string frame) override;
  void carry(ReplicaId to, std::string frame);
  void introduce(transport::Introducible& part, uint64_t log, Poller& poller);
  void take_introduction(ReplicaId from, const std::string& frame);
  void take(ReplicaId from, std::span<const std::byte> message);
  void take_direct_message(ReplicaId from, std::span<const std::byte> message, Poller& here,
                           uint64_t now_ns);
  void on_direct_message(ReplicaId from, const std::string& frame, Poller& here,
                         uint64_t now_ns) override;
  // The log that a control message is for. Null if this node has no such log, or if the message
  // names another sender.
  LogImpl* addressee(ReplicaId from, const control::Envelope& envelope) const;
  void mail(LogImpl& log, ReplicaId from, control::Message message);  // to the log's poller
  void on_link(ReplicaId peer, bool up) override;
  void on_link_key(ReplicaId peer, LinkHalf half, const LinkKey* key) override;
  std::shared_ptr<ClientHandler> on_client(const std::string& name,
                                           std::shared_ptr<ClientChannel> channel) override;
  void on_problem(const Error& error) override { housekeeper_->problem(error); }

  EngineOptions options_;  // with every default filled in; constant after start()
  NodeLock lock_;
  std::unique_ptr<Housekeeper> housekeeper_;
  std::unique_ptr<Topology> topology_;
  AdapterSite adapter_site_;
  Placement placement_;
  std::unique_ptr<Fabric> fabric_;
  std::unique_ptr<DirectMessages> direct_messages_;
  std::atomic<uint64_t> beats_arrived_{0};
  // The exchange of connection data for a log, and the poller that drives it. Log 0: for the node's
  // heartbeats.
  struct Introduced {
    EndpointExchange& exchange;
    Poller& poller;
  };
  std::vector<Introduced> introduced_;  // constant after start()
  std::atomic<uint32_t> introductions_waiting_{0};
  std::vector<std::unique_ptr<Poller>> pollers_;
  std::vector<std::unique_ptr<LogImpl>> logs_;
  std::vector<std::unique_ptr<Log>> handles_;           // by index of logs_
  std::string said_of_marks_;                           // for the housekeeper only
  std::vector<int> memory_nodes_;                       // the NUMA node of each ring; -1: not known
  std::atomic<Links*> sender_{nullptr};                 // outboxes send through it
  std::unique_ptr<CertificateKeeper> certificates_;     // for the housekeeper only
  std::chrono::steady_clock::time_point look_again_{};  // for the housekeeper only
  std::atomic<bool> refresh_{false};
  std::unique_ptr<StateCourier> courier_;
  std::unique_ptr<Links> links_;
  std::unique_ptr<ClientContext> forwarding_;
  std::vector<std::unique_ptr<RemoteLog>> at_leader_;  // by index of logs_
  std::unique_ptr<ClientAcceptor> server_;
  std::mutex acceptor_mutex_;
  ClientAcceptor* acceptor_ = nullptr;  // guarded by acceptor_mutex_
  std::mutex closing_;
  std::atomic<bool> closed_{false};
};

// Gives access to the engine, for parts that run beside it in the same process (NodeServer, tests).
struct EngineAccess {
  static EngineImpl& of(Engine& engine) { return *engine.impl_; }
};

}  // namespace caisson::engine
