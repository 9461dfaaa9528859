// SPDX-License-Identifier: BSD-3-Clause
// A node that is about to stop gives its logs other leaders first, so that appends wait for no
// suspicion.
#include "base/text.hpp"
#include "core/engine/engine_impl.hpp"
#include "core/engine/logs/hosted_log.hpp"

namespace caisson::engine {

namespace {

constexpr uint64_t kHandOverLookNs = 1'000'000;

// The voters that could take over now, the closest one first.
std::vector<monitoring::MemberStatus> successors(const LogImpl& log) {
  std::vector<monitoring::MemberStatus> members = log.published_status().members.members;
  std::erase_if(members, [](const monitoring::MemberStatus& member) {
    return member.part != "voter" || member.state != "in_sync" || member.suspected.value_or(false);
  });
  std::ranges::stable_sort(members, {}, &monitoring::MemberStatus::behind_bytes);
  return members;
}

// Asks a successor that was not tried yet. Returns it, or 0 if none could take over.
ReplicaId ask_next(LogImpl& log, ReplicaSet tried) {
  for (const monitoring::MemberStatus& member : successors(log)) {
    if (!tried.has(member.replica) && log.hand_over(member.replica) == Code::ok)
      return member.replica;
  }
  return {};
}

}  // namespace

// All logs hand over at the same time. A successor may be stopping, too, so each gets half of the
// time.
void EngineImpl::hand_over_all(uint64_t timeout_ns) {
  std::map<LogImpl*, ReplicaSet> tried;
  const std::vector<SharedLog> logs = logs_.all();
  for (int round = 0; round < 2; ++round) {
    std::vector<LogImpl*> handed;
    for (const auto& each : logs) {
      LogImpl& log = each->log;
      const ReplicaId next = log.leading() != Term{} ? ask_next(log, tried[&log]) : ReplicaId{};
      if (next == ReplicaId{}) continue;
      tried[&log].add(next);
      handed.push_back(&log);
      housekeeper_->say(
          false,
          formatted("log {}: this node stops, and hands the lead to replica {}", log.name(), next));
    }
    const auto settled = [&](LogImpl* log) {
      const Leadership now = log->leadership();
      return (!now.is_self && now.leader != ReplicaId{}) || (tried[log] - suspected()).empty();
    };
    const uint64_t deadline_ns = threads::FastClock::instance().deadline_ns(timeout_ns / 2);
    while (!std::ranges::all_of(handed, settled) &&
           threads::FastClock::instance().now_ns() < deadline_ns)
      std::this_thread::sleep_for(std::chrono::nanoseconds(kHandOverLookNs));
  }
}

}  // namespace caisson::engine
