// SPDX-License-Identifier: BSD-3-Clause
// A connection from the command line to one node, and the search for the leader.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/text.hpp"
#include "core/client/client_connection.hpp"
#include "core/client/client_protocol.hpp"
#include "tools/shared/cluster.hpp"

namespace caisson::tools {

namespace protocol = engine::client;
using Clock = std::chrono::steady_clock;

// How long a command waits for the answer to one request.
inline constexpr std::chrono::milliseconds kCallTimeout{5'000};

// Position 1, the first view of a log, is committed from the beginning. Only a leader can have
// committed a later position.
inline constexpr Position kCommittedAtFounding{1};
inline constexpr const char* kFoundingRule =
    "The first leader of a log needs all founding replicas at once; later ones do not.";

// A node that has its most clients still takes a few brief connections.
enum class Stay : uint8_t { brief, lasting };

class NodeLink {
 public:
  // `no_clients`, if given, is set if the node refuses because it serves no clients.
  static Result<std::unique_ptr<NodeLink>> connect(const Cluster& cluster, ReplicaId id,
                                                   std::chrono::milliseconds timeout,
                                                   bool* no_clients = nullptr,
                                                   Stay stay = Stay::brief);
  ReplicaId node() const { return id_; }

  // Queues a request. Its replies carry the returned id. 0: the connection is gone.
  uint64_t send(protocol::RequestBody&& body);
  size_t queued_bytes() const { return connection_->queued_bytes(); }
  // The next reply to any request. timed_out · closed · invalid.
  Result<protocol::Reply> receive(std::chrono::microseconds timeout);

  // Sends a request and returns its one reply. Drops replies to other requests. `Failed` becomes an
  // Error. `in_vain`, if given, is asked after each half second of silence, and may end the wait.
  template <class Answer>
  Result<Answer> call(protocol::RequestBody body, std::chrono::milliseconds timeout,
                      const std::function<bool()>& in_vain = {}) {
    auto reply = call_any(std::move(body), timeout, in_vain);
    if (!reply) return tl::unexpected(reply.error());
    if (auto* answer = std::get_if<Answer>(&reply->body)) return std::move(*answer);
    return fail(Code::internal, who() + " gave an answer of another kind");
  }

  // Opens a log of the node by its name. Requests then name the log by log().
  Result<protocol::LogOpened> open_log(const std::string& name, std::chrono::milliseconds timeout);
  // The log that was opened last; 0: none yet.
  uint64_t log() const { return log_; }
  std::string who() const { return formatted("replica {}", id_); }
  // The leader that the last `Failed` named.
  const protocol::LeaderHint& hint() const { return hint_; }

 private:
  NodeLink(ReplicaId id, std::unique_ptr<engine::ClientConnection> connection)
      : id_(id), connection_(std::move(connection)) {}
  Result<protocol::Reply> call_any(protocol::RequestBody body, std::chrono::milliseconds timeout,
                                   const std::function<bool()>& in_vain);

  ReplicaId id_;
  std::unique_ptr<engine::ClientConnection> connection_;
  uint64_t next_id_ = 1;
  uint64_t log_ = 0;
  protocol::LeaderHint hint_;
};

// Checks the certificate and key files with which this program connects to nodes: they exist, are
// readable and whole. denied, not_found, invalid.
Result<void> check_client_files(const Cluster& cluster);

// The links to all nodes of a cluster. They are made when needed, and kept until they break.
class NodeLinks {
 public:
  NodeLinks(const Cluster& cluster, std::string log_name, Stay stay = Stay::brief);

  // A link to the leader, with the log opened. no_quorum: not found before the deadline; the
  // message has each node's answer. denied, not_found, invalid, wrong_cluster: returned at once if
  // every node fails in this way.
  Result<NodeLink*> leader(Clock::time_point deadline);
  // Sets the replica that leader() asks first.
  void suggest(ReplicaId id) { suggested_ = id; }
  Result<NodeLink*> node(ReplicaId id, std::chrono::milliseconds timeout);
  void drop(ReplicaId id);
  // Connects to every node that answers.
  void warm_up();

  // True if another node knows a leader with a higher term than `term`. That leader is then asked
  // next.
  bool superseded(ReplicaId leader, Term term);

 private:
  struct Slot {
    ReplicaId id;
    std::unique_ptr<NodeLink> link;
    std::string problem;
    std::optional<Error> refusal;  // the last error that will not pass by itself
    bool late = false;             // it did not answer its last question in time
  };
  Slot* slot(ReplicaId id);
  Slot* next_to_ask(ReplicaSet asked);
  NodeLink* try_leader(Slot& place, std::chrono::milliseconds patience);
  Error unreachable() const;
  bool refused_by_all() const;

  const Cluster& cluster_;
  const std::string log_name_;
  const Stay stay_;
  std::vector<Slot> slots_;
  ReplicaId suggested_;
  Position committed_;  // the highest that a node has named
};

}  // namespace caisson::tools
