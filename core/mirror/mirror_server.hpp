// SPDX-License-Identifier: BSD-3-Clause
// Serves the clients of a mirror, on a thread that starts with the first one. They can only read.
// They hold nothing in the ring, so that no client stops the mirror.
#pragma once

#include <atomic>
#include <mutex>
#include <thread>

#include "core/links/links.hpp"
#include "core/mirror/mirrored_log.hpp"

namespace caisson::engine {

class MirrorSession;

class MirrorServer {
 public:
  using Logs = std::vector<std::unique_ptr<MirroredLog>>;
  MirrorServer(const Logs& logs, std::function<monitoring::MirrorStatus()> status)
      : logs_(logs), status_(std::move(status)) {}
  ~MirrorServer() { stop(); }
  MirrorServer(const MirrorServer&) = delete;
  MirrorServer& operator=(const MirrorServer&) = delete;

  // ---- [any thread] ----
  // As LinksHandler::on_client(). The links stop before this object ends.
  std::shared_ptr<ClientHandler> on_client(const std::string& name,
                                           std::shared_ptr<ClientChannel> channel);
  void ring();  // a log has news, or a client has
  void stop();

  const Logs& logs() const { return logs_; }
  monitoring::MirrorStatus status() const { return status_(); }

 private:
  void run();

  const Logs& logs_;
  const std::function<monitoring::MirrorStatus()> status_;
  ParkingPlace place_;
  std::atomic<bool> rung_{false};
  std::atomic<bool> stop_{false};
  std::mutex mutex_;  // guards the rest
  std::vector<std::shared_ptr<MirrorSession>> arrived_;
  std::thread thread_;
};

}  // namespace caisson::engine
