// SPDX-License-Identifier: BSD-3-Clause
// An open mirror: it puts its logs, its links and its threads together, and takes them apart.
#pragma once

#include "base/process_mark.hpp"
#include "core/engine/feeds/feeder.hpp"
#include "core/engine/reports/engine_housekeeper.hpp"
#include "core/links/certificate_keeper.hpp"
#include "core/mirror/lookout.hpp"
#include "core/mirror/mirrored_log.hpp"
#include "core/server/caller.hpp"
#include "core/server/server.hpp"

namespace caisson::engine {

// Any thread.
class MirrorImpl final : private Feeder::Guest, private links::LinksHandler {
 public:
  static Result<std::unique_ptr<MirrorImpl>> open(const MirrorOptions& options);
  explicit MirrorImpl(MirrorOptions options);
  ~MirrorImpl() override { close(); }
  MirrorImpl(const MirrorImpl&) = delete;
  MirrorImpl& operator=(const MirrorImpl&) = delete;

  bool inherited() const { return process_.inherited(); }
  Result<mirror::MirroredLog*> log(std::string_view name) const;
  const std::vector<std::shared_ptr<mirror::MirroredLog>>& logs() const { return logs_; }
  bool has_own_key(const server::Caller& caller) const {
    return caller.of_node() && caller.holder().key == key_;
  }
  Code wait_ready(uint64_t timeout_ns) const;
  monitoring::MirrorStatus status() const;
  // Says for how long its thread has hung; empty: it is live.
  std::string hang() const;
  void reopen_log();
  void close();

 private:
  Result<void> start();
  Result<void> start_links(const EngineOptions& node);
  Result<std::shared_ptr<const feed::Source>> source(uint64_t log) const;

  uint64_t turn(std::span<const pollfd> polled, uint64_t now_ns) override;
  void await(std::vector<pollfd>& polled) override;
  void on_frame(ReplicaId /*from*/, std::string /*frame*/) override {}  // a mirror has no peers
  void on_link(ReplicaId /*peer*/, bool /*up*/) override {}
  std::shared_ptr<links::ClientHandler> on_client(
      const std::string& name, std::shared_ptr<links::ClientChannel> channel) override;
  void on_problem(const Error& error) override { housekeeper_->problem(error); }

  // Constant after start(). A part is destroyed before those above it.
  const MirrorOptions options_;
  std::string key_;  // the fingerprint of its own; empty without TLS
  ProcessMark process_;
  std::unique_ptr<Housekeeper> housekeeper_;
  FeedAdapter adapter_;
  Crew crew_;
  mirror::DialQueue dials_;
  mirror::KnownCluster cluster_;
  mirror::Lookout lookout_;
  std::vector<std::shared_ptr<mirror::MirroredLog>> logs_;
  const std::shared_ptr<server::Server> server_;
  Feeder feeder_;
  std::unique_ptr<links::CertificateKeeper> certificates_;
  std::unique_ptr<links::Links> links_;

  std::atomic<uint64_t> turned_ns_{0};
  uint64_t certificates_at_ns_ = 0;  // for the housekeeper
  std::mutex closing_;
  std::atomic<bool> closed_{false};
};

}  // namespace caisson::engine
