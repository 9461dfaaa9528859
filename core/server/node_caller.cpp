// SPDX-License-Identifier: BSD-3-Clause
#include "core/server/node_caller.hpp"

#include "base/text.hpp"

namespace caisson::engine {

bool NodeCaller::may(const LogImpl& log, Right right) const {
  const LogRights& rights = log.options().rights;
  // A node can write to every ring, so limits on its commands would protect nothing.
  if (rights == LogRights{} || of_node()) return true;
  const auto listed = [&](const std::vector<std::string>& names) {
    return std::ranges::any_of(
        names, [&](const std::string& each) { return each == name() || each == "*"; });
  };
  return listed(rights.operators) ||
         ((right == Right::any || right == Right::read) && listed(rights.readers)) ||
         ((right == Right::any || right == Right::append) && listed(rights.appenders));
}

LogImpl* NodeCaller::find_log(uint64_t request, uint64_t log_id, Right right) const {
  static constexpr std::array kVerbs{"use", "read", "append to", "operate"};
  static constexpr std::array kKeys{"readers, appenders or operators", "readers", "appenders",
                                    "operators"};
  if (const auto hosted = engine_.logs().find(log_id)) {
    LogImpl* const log = &hosted->log;
    if (may(*log, right)) return log;
    const auto index = static_cast<size_t>(right);
    fail(request, Code::denied,
         "client " + name() + " may not " + kVerbs.at(index) + " log '" + log->name() +
             "': add it to " + kKeys.at(index) + " of that [[log]] on every node");
    return nullptr;
  }
  fail(request, Code::not_found,
       formatted("this node has no log with the number {}: open it by name first", log_id));
  return nullptr;
}

client::LeaderHint NodeCaller::hint_of(const LogImpl& log) const {
  const LogCondition known = log.conditions().present();
  client::LeaderHint hint{known.leader, known.term, {}, 0};
  for (const PeerOptions& peer : engine_.peers()) {
    if (peer.id != known.leader) continue;
    hint.host = peer.host;
    hint.port = peer.port;
  }
  return hint;
}

}  // namespace caisson::engine
