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
#include "core/engine/files/engine_directory.hpp"
#include "core/engine/logs/log_table.hpp"
#include "core/engine/messages/client_acceptor.hpp"
#include "core/engine/poller/poller.hpp"
#include "core/engine/reports/engine_housekeeper.hpp"
#include "core/links/certificate_keeper.hpp"
#include "core/log/retention_limits.hpp"
#include "core/threads/placement.hpp"
#include "core/threads/scheduling.hpp"

namespace caisson::client {
class ClientContext;
}

namespace caisson::engine {

class Archivist;
class HealthKeeper;
class ReplicaFeeds;
class Router;
class StateCourier;
class Steward;
struct HeadStart;
struct LogParts;

using Creation = Engine::Creation;
enum class Leaving : bool { unless_leading, at_once };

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
  std::vector<PeerOptions> peers() const;  // of this moment
  void close();

  // ---- Changes. The caller is no poller, and not the thread that turns an inline one ----
  // Adds, moves and removes nodes. `all` includes this one. closed · invalid: nothing has changed.
  // After other errors, the rest is done, and the call may be repeated. unsupported: this node has
  // to restart to reach a new one.
  Result<void> set_peers(const std::vector<PeerOptions>& all);
  // Opens a log whose region exists, and serves it from now on. `hosts`: the nodes that have it;
  // empty: all, also later ones. `head_start`: see enlargement.hpp. Codes of Engine::open().
  Result<void> add_log(const LogOptions& log, ReplicaSet hosts = {},
                       HeadStart* head_start = nullptr);
  void set_hosts(std::string_view log, ReplicaSet hosts);
  // The log's options() keep the limits of its opening. not_found · closed · invalid · unsupported:
  // the log has no Archivist, so it has to be opened again.
  Result<void> set_retention(std::string_view log, log::RetentionLimits limits);
  // Closes a log, and releases its region. Its handles answer `closed` from now on. not_found ·
  // closed · io: its peers may still write to it · again: this replica may lead it.
  Result<void> remove_log(std::string_view name, Leaving how = Leaving::unless_leading);
  // Frees the removed logs that nothing uses any more.
  void free_unused_logs();

  // Its `logs` and `peers` are those of the start.
  const EngineOptions& options() const { return options_; }
  const LogTable& logs() const { return logs_; }
  // The highest format level among the logs. From it on, this node refuses older nodes, so it is
  // the gate for formats that belong to no single log. Any thread.
  uint32_t format_level() const;
  Steward& steward() const { return *steward_; }
  links::Links& links() const { return *links_; }
  // A log was closed, or rights have changed. The count grows with each call.
  void tell_clients();
  uint64_t changes_for_clients() const { return changes_for_clients_.load(); }
  void report_health();  // to the peers, now
  const HealthKeeper& health_keeper() const { return *health_; }
  client::ClientContext& forwarding() const { return *forwarding_; }
  Fabric& fabric() const { return *fabric_; }
  bool closed() const { return closed_.load(std::memory_order_acquire); }
  void set_client_acceptor(ClientAcceptor* acceptor);
  // Ends `server` when the engine closes.
  void keep(std::unique_ptr<ClientAcceptor> server) { server_ = std::move(server); }
  Crew& crew() { return crew_; }
  // No poller will have news without calling the listeners of its waiting room.
  bool pollers_silent() const;
  const std::vector<std::unique_ptr<Poller>>& pollers() const { return pollers_; }
  Poller& first_poller() const { return *pollers_.front(); }
  ReplicaSet suspected() const { return first_poller().suspected_by_node(); }
  void say(bool warning, const std::string& text) { housekeeper_->say(warning, text); }
  void report(const Error& error) {
    if (housekeeper_ != nullptr) housekeeper_->problem(error);
  }

 private:
  explicit EngineImpl(const EngineOptions& options);
  Result<void> start(const EngineOptions& file);
  Result<void> take_catalogue(const EngineOptions& file);
  Result<void> make_pollers();
  Result<void> start_links();
  tl::unexpected<Error> no_such_log(std::string_view name) const;

  monitoring::NodeStatus status_with(std::vector<monitoring::LogStatus> logs) const;

  // engine_peers.cpp
  EngineOptions with_present_peers() const;
  // The same with only this node, and those of `hosts` that the fabric can reach.
  EngineOptions among(ReplicaSet hosts) const;
  transport::Reach reach() const;
  ReplicaSet nodes_awaited_for_level() const;
  static control::FailureDetectorOptions detection_of(const EngineOptions& options);
  Result<void> tell_peers_to_pollers();
  void tell_peers_to_links(const std::vector<PeerOptions>& before,
                           const std::vector<PeerOptions>& now);

  // engine_logs.cpp
  Result<void> check_logs(std::vector<LogOptions> logs) const;
  void tell_hosts(HostedLog& hosted);
  Result<void> host(const LogOptions& log, ReplicaSet hosts = {}, HeadStart* head_start = nullptr);
  Result<std::unique_ptr<Archivist>> open_archivist(const LogOptions& log);
  Poller& poller_for_next_log() const;
  Result<void> open_backend(const LogOptions& log, Poller& poller, HeadStart* head_start,
                            const std::shared_ptr<const bool>& polled, LogParts& parts);
  Result<void> open_replica(const EngineOptions& node, const LogOptions& log, Poller& poller,
                            LogParts& parts);
  Result<void> expect_near(const LogOptions& log, int ring_node, const Poller& poller);

  // Called by the housekeeper.
  void look_after_certificates();
  void keep_marks(Housekeeper& keeper);
  std::vector<std::string> paths_to_watch() const;

  // Constant after start(). A part is destroyed before those above it.
  EngineOptions options_;  // with every default filled in
  NodeLock lock_;
  Crew crew_{threads::ask_for_prompt_turns};
  std::unique_ptr<Housekeeper> housekeeper_;
  std::unique_ptr<Steward> steward_;
  std::unique_ptr<threads::Topology> topology_;
  threads::AdapterSite adapter_site_;
  threads::Placement placement_;
  std::unique_ptr<Fabric> fabric_;
  std::atomic<uint64_t> beats_arrived_{0};
  std::vector<std::unique_ptr<Poller>> pollers_;
  std::unique_ptr<HealthKeeper> health_;
  std::unique_ptr<Router> router_;
  std::unique_ptr<links::Links> links_;
  std::unique_ptr<client::ClientContext> forwarding_;
  LogTable logs_;
  std::unique_ptr<ReplicaFeeds> feeds_;
  std::unique_ptr<StateCourier> courier_;
  std::unique_ptr<ClientAcceptor> server_;
  std::unique_ptr<links::CertificateKeeper> certificates_;

  // For the housekeeper only.
  std::string said_of_marks_;
  std::chrono::steady_clock::time_point look_again_{};

  mutable std::mutex peers_mutex_;
  std::vector<PeerOptions> peers_;  // guarded by peers_mutex_
  std::atomic<bool> refresh_{false};
  std::atomic<uint64_t> changes_for_clients_{0};
  std::mutex marks_mutex_;  // held while the mark of a log is written
  std::mutex changing_;     // held while a log comes or goes, or the engine closes
  std::mutex closing_;      // held by close(). Its holder waits for no turn of an inline poller
  bool peers_may_write_ = false;  // to a log that is closed; guarded by changing_
  std::atomic<bool> closed_{false};
};

// Gives access to the engine, for parts that run beside it in the same process (NodeServer, tests).
struct EngineAccess {
  static EngineImpl& of(Engine& engine) { return *engine.impl_; }
};

}  // namespace caisson::engine
