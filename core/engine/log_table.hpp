// SPDX-License-Identifier: BSD-3-Clause
// The logs of one engine, by name and by id.
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "core/client/remote_log.hpp"
#include "core/engine/endpoint_exchange.hpp"
#include "core/engine/local_log.hpp"
#include "core/engine/log_impl.hpp"

namespace caisson::engine {

// All that belongs to one log.
struct HostedLog {
  HostedLog(const LogOptions& options, Poller& poller, LogParts parts, ClientContext& forwarding)
      : log(options, poller, std::move(parts)),
        at_leader(forwarding, options.name),
        local(log, at_leader) {}

  LogImpl log;
  RemoteLog at_leader;  // for calls that are forwarded
  LocalLog local;
  std::unique_ptr<EndpointExchange> exchange;
  std::unique_ptr<Log> handle;  // the application's
};

// Any thread. A log stays in memory as long as the table, also after remove(), because the
// application's handles are valid until their engine ends.
class LogTable {
 public:
  // Precondition: no log of the table has its name or its id.
  void add(std::unique_ptr<HostedLog> log);
  void remove(const HostedLog& log);

  // The logs of this moment, in the order of add().
  std::vector<HostedLog*> all() const;
  std::vector<std::string> names() const;
  // Null: there is none.
  HostedLog* find(std::string_view name) const;
  HostedLog* find(uint64_t id) const;
  // The names, for a message.
  std::string listed() const;

 private:
  template <class Matches>
  HostedLog* find_if(Matches matches) const;

  mutable std::mutex mutex_;  // guards both lists; pollers take it, so it is never held for long
  std::vector<std::unique_ptr<HostedLog>> owned_;
  std::vector<HostedLog*> present_;
};

}  // namespace caisson::engine
