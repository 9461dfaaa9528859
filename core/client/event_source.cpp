// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/event_source.hpp"

#include "base/deadline.hpp"

namespace caisson {

std::string_view name(LogEvent::Kind kind) {
  switch (kind) {
    case LogEvent::Kind::leader: return "leader";
    case LogEvent::Kind::view: return "view";
    case LogEvent::Kind::suspected: return "suspected";
    case LogEvent::Kind::recovered: return "recovered";
    case LogEvent::Kind::slow: return "slow";
    case LogEvent::Kind::keeps_pace: return "keeps_pace";
    case LogEvent::Kind::standby_at_bound: return "standby_at_bound";
    case LogEvent::Kind::standby_within_bound: return "standby_within_bound";
  }
  return "?";
}

namespace engine {

void EventSource::compare(const LogCondition& now) {
  using Kind = LogEvent::Kind;
  // The next node of a client may know less than the last one.
  const View view = std::max(now.view, known_.view);
  const auto put = [&](Kind kind, ReplicaId id) { ready_.push_back({kind, id, now.term, view}); };
  const auto put_changes = [&](ReplicaSet LogCondition::*set, Kind begins, Kind ends) {
    for_each(now.*set - known_.*set, [&](ReplicaId id) { put(begins, id); });
    for_each(known_.*set - now.*set, [&](ReplicaId id) { put(ends, id); });
  };
  put_changes(&LogCondition::suspected, Kind::suspected, Kind::recovered);
  if (now.leader != known_.leader || now.term != known_.term) put(Kind::leader, now.leader);
  if (view != known_.view) put(Kind::view, {});
  put_changes(&LogCondition::slow, Kind::slow, Kind::keeps_pace);
  put_changes(&LogCondition::at_bound, Kind::standby_at_bound, Kind::standby_within_bound);
  known_ = now;
  known_.view = view;
}

Code EventSource::next(LogEvent& out, uint64_t timeout_ns) {
  const uint64_t deadline_ns = deadline_in(timeout_ns);
  while (ready_.empty()) {
    LogCondition now;
    if (const Code code = await_condition(now, time_left_ns(deadline_ns)); code != Code::ok)
      return code;
    compare(now);
  }
  out = ready_.front();
  ready_.pop_front();
  return Code::ok;
}

}  // namespace engine

}  // namespace caisson
