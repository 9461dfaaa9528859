// SPDX-License-Identifier: BSD-3-Clause
#include "core/server/node_caller.hpp"

#include "base/text.hpp"
#include "core/engine/catalogue/steward.hpp"
#include "core/engine/logs/hosted_log.hpp"

namespace caisson::server {

bool NodeCaller::is_beyond_scope(Right right) const {
  return holder().scope == config::Scope::read && right != Right::any && right != Right::read;
}

bool NodeCaller::allows(const LogRights& rights, Right right) const {
  // A node can write to every ring, so limits on its commands would protect nothing.
  if (of_node()) return true;
  if (is_beyond_scope(right)) return false;
  if (right == Right::operate && holder().scope != config::Scope::unlimited)
    return std::ranges::count(rights.operators, name()) != 0;
  const auto listed = [&](const auto& names) { return catalogue::names(names, name()); };
  return listed(rights.operators) ||
         ((right == Right::any || right == Right::read) && listed(rights.readers)) ||
         ((right == Right::any || right == Right::append) && listed(rights.appenders));
}

const NodeCaller::Used& NodeCaller::renewed(Used& used) const {
  const engine::Steward& steward = engine_.steward();
  if (const uint64_t now = steward.changes(); std::exchange(used.changes, now) == now) return used;
  const LogRights rights = steward.rights(used.hosted->log.options());
  used.ready = steward.is_ready(used.hosted->log.options().id) && !steward.misses_catalogue();
  for (const Right each : {Right::any, Right::read, Right::append, Right::trim, Right::operate})
    used.rights[static_cast<size_t>(each)] = allows(rights, each);
  return used;
}

bool NodeCaller::may(const engine::LogImpl& log, Right right) const {
  const std::lock_guard lock(used_mutex_);
  return renewed(used_.at(log.options().id)).rights[static_cast<size_t>(right)];
}

bool NodeCaller::may_use_a_log() const {
  if (holder().scope == config::Scope::authority) return true;
  const auto now = engine_.steward().catalogue();
  return std::ranges::any_of(now->logs, [&](const catalogue::Log& log) {
    return log.phase != LogPhase::removed && allows(catalogue::rights_in(*now, log), Right::any);
  });
}

bool NodeCaller::may_change_the_cluster() const {
  return of_node() || catalogue::may_change(*engine_.steward().catalogue(), holder());
}

bool NodeCaller::outdated() const {
  const std::lock_guard lock(used_mutex_);
  return std::ranges::any_of(used_, [&](auto& each) {
    const Used& used = renewed(each.second);
    return used.hosted->log.closed() ||
           !used.rights[static_cast<size_t>(used.read ? Right::read : Right::any)];
  });
}

engine::LogImpl* NodeCaller::find_log(uint64_t request, uint64_t log_id, Right right) const {
  static constexpr std::array kVerbs{"use", "read", "append to", "operate", "operate"};
  static constexpr std::array kKeys{"readers, appenders or operators", "readers", "appenders",
                                    "operators", "operators"};
  const auto index = static_cast<size_t>(right);
  const std::lock_guard lock(used_mutex_);
  const auto known = used_.find(log_id);
  Used fresh{known == used_.end() ? engine_.logs().find(log_id) : nullptr};
  Used& used = known == used_.end() ? fresh : known->second;
  const bool open = used.hosted != nullptr && renewed(used).ready && !used.hosted->log.closed();
  if (open && used.rights[index]) {
    used.read |= right == Right::read;
    if (known == used_.end()) used_[log_id] = used;
    return &used.hosted->log;
  }
  const bool by_files = engine_.steward().catalogue()->version == 0;
  if (open && is_beyond_scope(right)) {
    fail(request, Code::denied,
         formatted("client {} may not {} log '{}': its certificate only reads, so make another one "
                   "(caisson cert make)",
                   name(), kVerbs.at(index), used.hosted->log.name()));
  } else if (open) {
    fail(request, Code::denied,
         formatted(
             "client {} may not {} log '{}': {}", name(), kVerbs.at(index), used.hosted->log.name(),
             by_files ? formatted("add it to {} of that [[log]] on every node", kKeys.at(index))
                      : "grant that right (caisson access grant)"));
  } else if (by_files && used.hosted == nullptr) {
    fail(request, Code::not_found,
         formatted("this node has no log with the number {}: open it by name first", log_id));
  } else {
    fail(request, Code::closed,
         "the log is not open at this node now: try again, or see caisson log list");
  }
  return nullptr;
}

engine::LogImpl* NodeCaller::find_log(uint64_t request, const std::string& log) const {
  const auto now = engine_.steward().catalogue();
  const catalogue::Log* const listed = now->version != 0 ? now->log(log) : nullptr;
  const engine::SharedLog hosted = now->version == 0 ? engine_.logs().find(log) : nullptr;
  if (hosted != nullptr) return find_log(request, hosted->log.options().id, Right::any);
  if (listed == nullptr) {
    fail(request, Code::not_found,
         formatted("there is no log '{}'; this cluster has: {}", log, now->listed()));
    return nullptr;
  }
  if (listed->lives_on(engine_.options().replica)) return find_log(request, listed->id, Right::any);
  const ReplicaSet hosts = now->hosts_of(*listed);
  if (allows(catalogue::rights_in(*now, *listed), Right::any)) {
    fail(request, Code::not_leader,
         formatted("log '{}' is only at {}", log, catalogue::text_of(hosts)),
         hint_at((hosts - engine_.suspected()).lowest(), {}));
  } else {
    fail(request, Code::denied,
         formatted("client {} may not use log '{}': grant a right (caisson access grant)", name(),
                   log));
  }
  return nullptr;
}

protocol::LeaderHint NodeCaller::hint_of(const engine::LogImpl& log) const {
  const engine::LogCondition known = log.conditions().present();
  return hint_at(known.leader, known.term);
}

protocol::LeaderHint NodeCaller::hint_at(ReplicaId node, Term term) const {
  protocol::LeaderHint hint{node, term, {}, 0};
  for (const PeerOptions& peer : engine_.peers()) {
    if (peer.id != node) continue;
    hint.host = peer.host;
    hint.port = peer.port;
  }
  return hint;
}

}  // namespace caisson::server
