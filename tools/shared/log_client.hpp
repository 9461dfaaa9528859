// SPDX-License-Identifier: BSD-3-Clause
// The client library, set up for the cluster that a command names.
#pragma once

#include <chrono>

#include "base/deadline.hpp"
#include "core/client/remote_log.hpp"
#include "tools/shared/cluster.hpp"

namespace caisson::tools {

namespace protocol = client::protocol;
using Clock = std::chrono::steady_clock;

// How long a command waits for the answer to one request.
inline constexpr std::chrono::milliseconds kCallTimeout{5'000};
// The search for a leader gets this time, also if the command has none left for waiting.
inline constexpr std::chrono::milliseconds kSearchMin{500};

inline uint64_t nanoseconds_of(Clock::duration time) {
  return static_cast<uint64_t>(std::max<int64_t>(std::chrono::nanoseconds(time).count(), 0));
}

// A node that has its most clients still takes a few brief connections.
enum class Stay : uint8_t { brief, lasting };

ClientOptions client_options_of(const Cluster& cluster, Clock::duration timeout,
                                uint64_t no_quorum_after_ns = kNoDeadline);

// Checks the certificate and key files with which this program connects to nodes: they exist, are
// readable and whole. denied, not_found, invalid.
Result<void> check_client_files(const Cluster& cluster);

class LogClient {
 public:
  // Requests go to the replica `only`, or else to the leader. An empty `log` stands for the node
  // itself. `no_quorum_after_ns` is as in ClientOptions.
  LogClient(const Cluster& cluster, std::string log, ReplicaId only = {}, Stay stay = Stay::brief,
            uint64_t no_quorum_after_ns = kNoDeadline);

  struct Reached {
    ReplicaId node;
    protocol::LogOpened log;
  };
  // Asks that node about the log. no_quorum: no leader was found in time; the message has each
  // node's answer · closed, timed_out: `only` does not run, or not answer · not_found: the cluster
  // has no such replica · the refusal of the nodes.
  Result<Reached> reach(Clock::duration timeout);

  template <class Answer>
  Result<Answer> call(protocol::RequestBody request, Clock::duration timeout = kCallTimeout) {
    if (unknown_) return tl::unexpected(*unknown_);
    return log_
        .call<Answer>(std::move(request), client::Needs::leader,
                      deadline_in(nanoseconds_of(timeout)), &delivery_)
        .map_error([this](const Error& error) { return worded(error); });
  }
  ReplicaId node() const { return delivery_.node; }  // that has got the last request
  std::string who() const { return who(node()); }
  std::string who(ReplicaId node) const;
  engine::RemoteLog& log() { return log_; }
  // The error as commands report it.
  Error worded(const Error& error) const;

 private:
  client::ClientContext context_;
  engine::RemoteLog log_;
  std::optional<Error> unknown_;  // `only` is no replica of the cluster
  engine::RemoteLog::Delivery delivery_;
};

}  // namespace caisson::tools
