// SPDX-License-Identifier: BSD-3-Clause
// An open engine: it puts pollers, logs and links together, and takes them apart.
#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "caisson/caisson.hpp"
#include "core/engine/engine_directory.hpp"
#include "core/engine/engine_housekeeper.hpp"
#include "core/engine/log_backend.hpp"
#include "core/engine/log_table.hpp"
#include "core/engine/poller.hpp"
#include "core/engine/router.hpp"
#include "core/engine/state_courier.hpp"
#include "core/links/certificate_keeper.hpp"
#include "core/threads/placement.hpp"
#include "core/threads/scheduling.hpp"

namespace caisson::engine {

class HealthKeeper;
class ReplicaFeeds;

using Creation = Engine::Creation;

class EngineImpl {
 public:
  static Result<void> create(const EngineOptions& options, Creation creation);
  static Result<std::unique_ptr<EngineImpl>> open(const EngineOptions& options);
  ~EngineImpl();
  EngineImpl(const EngineImpl&) = delete;
  EngineImpl& operator=(const EngineImpl&) = delete;

  Result<Log*> open_log(std::string_view name);
  uint32_t poll();
  Code wait_ready(uint64_t timeout_ns);
  monitoring::NodeStatus status() const;
  // The same, as the pollers last published it. Any thread, also with an inline poller.
  monitoring::NodeStatus published_status() const;
  // Gives the lead of each log to a voter that is in step, and waits for that. Any thread but a
  // poller's.
  void hand_over_all(uint64_t timeout_ns);
  // Takes new certificate files at once, and reopens the log file, which may have been moved away.
  // Any thread.
  void refresh();
  // Takes the new addresses of known peers from `now`. Any thread.
  void move_peers(const std::vector<PeerOptions>& now);
  std::vector<PeerOptions> peers() const;  // with those addresses
  void close();

  // Opens a log whose region exists, and serves it from now on. Its poller sends no heartbeat while
  // it scans the ring. Codes of Engine::open().
  Result<void> add_log(const LogOptions& log);
  // Closes a log, and releases its region. Its handles answer `closed` from now on. not_found ·
  // closed · io: its peers may still write to it · again: this replica may lead it. Its followers
  // would wait for it as long as this node lives, so hand the lead over first.
  Result<void> remove_log(std::string_view name);
  // Frees the removed logs that nothing uses any more.
  void free_unused_logs();

  // Its `logs` and `peers` are those of the start.
  const EngineOptions& options() const { return options_; }
  const LogTable& logs() const { return logs_; }
  const HealthKeeper& health_keeper() const { return *health_; }
  ClientContext& forwarding() const { return *forwarding_; }
  Fabric& fabric() const { return *fabric_; }
  bool closed() const { return closed_.load(std::memory_order_acquire); }
  void set_client_acceptor(ClientAcceptor* acceptor) { router_->set_client_acceptor(acceptor); }
  // Ends `server` when the engine closes.
  void keep(std::unique_ptr<ClientAcceptor> server) { server_ = std::move(server); }
  Crew& crew() { return crew_; }
  // No poller will have news without calling the listeners of its waiting room.
  bool pollers_silent() const;
  const std::vector<std::unique_ptr<Poller>>& pollers() const { return pollers_; }
  Poller& first_poller() const { return *pollers_.front(); }
  ReplicaSet suspected() const { return first_poller().suspected_by_node(); }
  void report(const Error& error) {
    if (housekeeper_ != nullptr) housekeeper_->problem(error);
  }

 private:
  explicit EngineImpl(const EngineOptions& options);
  Result<void> start();
  Result<void> make_pollers();
  Result<void> start_links();
  tl::unexpected<Error> no_such_log(std::string_view name) const;

  monitoring::NodeStatus status_with(std::vector<monitoring::LogStatus> logs) const;

  // engine_logs.cpp
  Result<void> host(const LogOptions& log);
  Result<std::unique_ptr<Archivist>> open_archivist(const LogOptions& log);
  Poller& poller_for_next_log() const;
  Result<LogParts> open_parts(const LogOptions& log, Poller& poller, const Archivist* archivist);
  Result<void> expect_near(const LogOptions& log, int ring_node, const Poller& poller);

  // Called by the housekeeper.
  void look_after_certificates();
  void keep_marks(Housekeeper& keeper);
  std::vector<std::string> paths_to_watch() const;

  // Constant after start(). A part is destroyed before those above it.
  EngineOptions options_;  // with every default filled in
  NodeLock lock_;
  Crew crew_{ask_for_prompt_turns};
  std::unique_ptr<Housekeeper> housekeeper_;
  std::unique_ptr<Topology> topology_;
  AdapterSite adapter_site_;
  Placement placement_;
  std::unique_ptr<Fabric> fabric_;
  std::atomic<uint64_t> beats_arrived_{0};
  std::vector<std::unique_ptr<Poller>> pollers_;
  std::unique_ptr<HealthKeeper> health_;
  std::unique_ptr<Router> router_;
  std::unique_ptr<Links> links_;
  std::unique_ptr<ClientContext> forwarding_;
  LogTable logs_;
  std::unique_ptr<ReplicaFeeds> feeds_;
  std::unique_ptr<StateCourier> courier_;
  std::unique_ptr<ClientAcceptor> server_;

  // For the housekeeper only.
  std::string said_of_marks_;
  std::unique_ptr<CertificateKeeper> certificates_;
  std::chrono::steady_clock::time_point look_again_{};

  mutable std::mutex peers_mutex_;
  std::vector<PeerOptions> peers_;  // guarded by peers_mutex_
  std::atomic<bool> refresh_{false};
  std::mutex marks_mutex_;        // held while the mark of a log is written
  std::mutex changing_;           // held while a log comes or goes, or the engine closes
  bool peers_may_write_ = false;  // to a log that is closed; guarded by changing_
  std::atomic<bool> closed_{false};
};

// Gives access to the engine, for parts that run beside it in the same process (NodeServer, tests).
struct EngineAccess {
  static EngineImpl& of(Engine& engine) { return *engine.impl_; }
};

}  // namespace caisson::engine
