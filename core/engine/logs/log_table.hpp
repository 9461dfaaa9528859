// SPDX-License-Identifier: BSD-3-Clause
// The logs of one engine, by name and by id.
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "core/client/remote_log.hpp"
#include "core/engine/logs/local_log.hpp"
#include "core/engine/logs/log_impl.hpp"
#include "core/engine/messages/endpoint_exchange.hpp"

namespace caisson::engine {

// All that belongs to one log.
struct HostedLog {
  HostedLog(const LogOptions& options, Poller& poller, LogParts parts,
            client::ClientContext& forwarding)
      : log(options, poller, std::move(parts)),
        at_leader(forwarding, options.name),
        local(log, at_leader) {
    at_leader.known_leader().keep_to(options.id);
  }

  LogImpl log;
  RemoteLog at_leader;  // for calls that are forwarded
  LocalLog local;
  std::unique_ptr<EndpointExchange> exchange;
  std::unique_ptr<Log> handle;    // the application's
  std::atomic<bool> lent{false};  // the application has the handle, until its engine ends
  ReplicaSet hosts;               // empty: all nodes. Only for the thread that changes the engine
};
using SharedLog = std::shared_ptr<HostedLog>;

// Any thread. After remove(), a log stays in memory until take_unused() gives it away.
class LogTable {
 public:
  // Precondition: no log of the table has its name or its id.
  void add(SharedLog log);
  void remove(const HostedLog& log);
  // The removed logs that nothing refers to, except mail and events of their pollers.
  std::vector<SharedLog> take_unused();

  // The logs of this moment, in the order of add().
  std::vector<SharedLog> all() const;
  std::vector<std::string> names() const;
  // Null: there is none.
  SharedLog find(std::string_view name) const;
  SharedLog find(uint64_t id) const;
  // The names, for a message.
  std::string listed() const;

 private:
  template <class Matches>
  SharedLog find_if(Matches matches) const;

  mutable std::mutex mutex_;  // guards both lists; pollers take it, so it is never held for long
  std::vector<SharedLog> removed_;
  std::vector<SharedLog> present_;
};

}  // namespace caisson::engine
