// SPDX-License-Identifier: BSD-3-Clause
// All that belongs to one log of an engine.
#pragma once

#include <atomic>
#include <memory>
#include <utility>

#include "core/client/remote_log.hpp"
#include "core/engine/logs/local_log.hpp"
#include "core/engine/logs/log_impl.hpp"
#include "core/engine/messages/endpoint_exchange.hpp"

namespace caisson::engine {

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

}  // namespace caisson::engine
