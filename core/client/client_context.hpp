// SPDX-License-Identifier: BSD-3-Clause
// The parts that all connections of one client share: its certificate, the nodes that it knows, and
// a thread that sends for appenders whose application is busy elsewhere. Any thread.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>

#include "base/process_mark.hpp"
#include "core/client/client_protocol.hpp"
#include "core/client/connection_book.hpp"
#include "core/client/pending_appends.hpp"
#include "core/config/client_config.hpp"
#include "core/links/identity.hpp"

namespace asio::ssl {
class context;
}  // namespace asio::ssl

namespace caisson::client {

class Pumped {
 public:
  virtual ~Pumped() = default;
  // Called every millisecond, or less often while nothing stirs. It must not wait. False: no more
  // calls are needed.
  virtual bool pump() = 0;
};

class ClientContext {
 public:
  // Precondition: the options break no rule. A call that waits runs `meanwhile` instead of
  // sleeping.
  explicit ClientContext(ClientOptions options, std::function<void()> meanwhile = nullptr);
  ~ClientContext();
  ClientContext(const ClientContext&) = delete;
  ClientContext& operator=(const ClientContext&) = delete;

  struct Credentials {
    std::shared_ptr<asio::ssl::context> tls;  // null without TLS
    links::Identity self;
  };
  // Reads the files again if they have changed. If they are faulty now, the old ones stay.
  Result<Credentials> credentials();

  struct KnownNode {
    config::NodeAddress address;
    ReplicaId id;        // 0: not known yet
    bool fixed = false;  // a node with another id at this address is an error
  };
  // The list only grows.
  std::vector<KnownNode> nodes() const;
  void learn(const KnownNode& node);

  // A handshake of a new connection has succeeded just now.
  void note_handshake(uint64_t took_ns, uint64_t now_ns);
  bool has_reached_a_node() const { return handshake_counts_until_ns_.load() != 0; }
  // The time that the last one took; 0 if it is too long ago to tell how busy the nodes are.
  uint64_t recent_handshake_ns(uint64_t now_ns) const;

  void start_pumping(Pumped& pumped);
  void stir() {  // an append has begun or ended
    if (pump_state_.load() != Pump::stirred) wake_pump();
  }
  // Returns only once `pumped` is no longer being called.
  void stop_pumping(Pumped& pumped);

  // For a command that asks a few questions: a node that has its most clients still takes it. Comes
  // before the first call.
  void stay_briefly() { brief_ = true; }
  bool brief() const { return brief_; }
  // True once a node has refused this client because it serves no clients at all.
  bool met_node_without_clients() const { return without_clients_.load(); }
  void note_node_without_clients() { without_clients_.store(true); }
  ConnectionBook& book() { return book_; }

  bool of_mirrors() const { return options_.mirrors; }
  uint64_t timeout_ns() const { return options_.timeout_ns; }
  uint64_t no_quorum_after_ns() const { return options_.no_quorum_after_ns; }
  // The application has asked to be told when no node answers.
  bool reports_silence() const { return options_.no_quorum_after_ns != kNoDeadline; }
  const std::function<void()>& meanwhile() const { return meanwhile_; }
  void close() { closed_.store(true); }
  // Also true once the process has ended OpenSSL, if this client needs it.
  bool closed() const;
  bool inherited() const { return process_.inherited(); }
  // An engine counts the appends to its own rings here, too.
  PendingAppends& pending() { return pending_; }
  void await_pending(uint64_t timeout_ns);  // the first step of a close

 private:
  Result<Credentials> read_credentials() const;
  void pump_all();
  void wake_pump();

  ClientOptions options_;
  const std::function<void()> meanwhile_;
  bool brief_ = false;
  std::atomic<bool> closed_{false};
  std::atomic<bool> without_clients_{false};
  std::atomic<uint64_t> handshake_ns_{0};
  std::atomic<uint64_t> handshake_counts_until_ns_{0};
  ConnectionBook book_{options_.on_log};
  ProcessMark process_;
  PendingAppends pending_;

  mutable std::mutex mutex_;  // guards the next three
  std::optional<Credentials> credentials_;
  std::vector<std::filesystem::file_time_type> written_;  // of the files, when they were read
  std::vector<KnownNode> nodes_;

  enum class Pump : uint8_t { stirred, still, rests };
  std::atomic<Pump> pump_state_{Pump::still};
  std::mutex pump_mutex_;  // guards the rest
  std::condition_variable pump_wanted_;
  std::vector<Pumped*> pumped_;
  bool ending_ = false;
  std::thread pump_;  // starts when it is first needed
};

}  // namespace caisson::client
