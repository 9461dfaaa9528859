// SPDX-License-Identifier: BSD-3-Clause
// One client of a node, with its rights. Any thread.
#pragma once

#include "core/engine/engine_impl.hpp"
#include "core/server/caller.hpp"

namespace caisson::engine {

class NodeCaller : public Caller {
 public:
  NodeCaller(EngineImpl& engine, std::string name, std::shared_ptr<ClientChannel> channel)
      : Caller(std::move(name), std::move(channel)), engine_(engine) {}

  bool may(const LogImpl& log, Right right) const;
  // The log with this number. Null: the request is refused, and has its answer.
  LogImpl* find_log(uint64_t request, uint64_t log_id, Right right) const;
  client::LeaderHint hint_of(const LogImpl& log) const;

 private:
  EngineImpl& engine_;
};

}  // namespace caisson::engine
