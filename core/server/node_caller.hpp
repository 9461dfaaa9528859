// SPDX-License-Identifier: BSD-3-Clause
// One client of a node, with its rights. Any thread.
#pragma once

#include <bitset>

#include "core/engine/engine_impl.hpp"
#include "core/server/caller.hpp"

namespace caisson::server {

class NodeCaller : public Caller {
 public:
  NodeCaller(engine::EngineImpl& engine, std::string name,
             std::shared_ptr<links::ClientChannel> channel)
      : Caller(std::move(name), std::move(channel)), engine_(engine) {}

  bool may(const engine::LogImpl& log, Right right) const;  // one that it has found
  bool may_use_a_log() const;
  bool may_change_the_cluster() const;
  // The log with this number, which stays in memory as long as this object. Null: the request is
  // refused, and has its answer.
  engine::LogImpl* find_log(uint64_t request, uint64_t log_id, Right right) const;
  engine::LogImpl* find_log(uint64_t request, const std::string& log) const;
  // True if a log that it has found is closed, or if it may no longer see what it has asked for.
  bool outdated() const;
  protocol::LeaderHint hint_of(const engine::LogImpl& log) const;

 private:
  struct Used {
    engine::SharedLog hosted;
    bool read = false;
    uint64_t changes = 0;  // Steward::changes(), when the rest was found out
    bool ready = false;
    std::bitset<5> rights{};
  };

  bool is_beyond_scope(Right right) const;
  bool allows(const LogRights& rights, Right right) const;
  const Used& renewed(Used& used) const;
  protocol::LeaderHint hint_at(ReplicaId node, Term term) const;

  engine::EngineImpl& engine_;
  mutable std::mutex used_mutex_;
  mutable std::map<uint64_t, Used> used_;  // by id
};

}  // namespace caisson::server
