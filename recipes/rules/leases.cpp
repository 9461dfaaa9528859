// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rules/leases.hpp"

namespace caisson::recipes {

void LeaseTimer::restart(const Leases& leases, Lease lease, uint64_t now_ns) {
  uint64_t& due_ns = timed_[lease].due_ns;
  due_.erase({due_ns, lease});
  const uint64_t ttl_ns = leases.running.at(lease).ttl_ns;
  due_ns = later(later(now_ns, ttl_ns), ttl_ns / 256 * delay_ + 1);
  due_.emplace(due_ns, lease);
}

// A lease that a loaded snapshot shows unchanged keeps its time.
void LeaseTimer::follow(const Leases& leases, Lease lease, uint64_t now_ns) {
  const auto running = leases.running.find(lease);
  if (const auto timed = timed_.find(lease); timed != timed_.end()) {
    if (running != leases.running.end() && running->second.renewed == timed->second.renewed) return;
    due_.erase({timed->second.due_ns, lease});
    timed_.erase(timed);
  }
  if (running == leases.running.end()) return;
  timed_[lease].renewed = running->second.renewed;
  restart(leases, lease, now_ns);
}

void LeaseTimer::update(Leases& leases, Term term, uint64_t now_ns) {
  if (std::exchange(term_, term) != term) {
    timed_.clear();
    due_.clear();
    leases.all_changed = true;
  }
  if (std::exchange(leases.all_changed, false)) {
    for (const auto& each : timed_) leases.changed.insert(each.first);
    for (const auto& each : leases.running) leases.changed.insert(each.first);
  }
  for (const Lease lease : std::exchange(leases.changed, {})) follow(leases, lease, now_ns);
}

void LeaseTimer::suspend(const Leases& leases, uint64_t now_ns) {
  for (auto& [lease, timed] : timed_) {
    timed.suspended = true;
    restart(leases, lease, now_ns);
  }
}

std::optional<Record> LeaseTimer::take_due(const Leases& leases, uint64_t now_ns, bool doubt) {
  while (next_due_ns() <= now_ns) {
    const Lease lease = due_.begin()->second;
    restart(leases, lease, now_ns);
    Timed& timed = timed_[lease];
    if (!std::exchange(timed.suspended, false) && (!doubt || timed.spared)) {
      return Record{Record::Kind::expire, lease.value, timed.renewed.value, term_.value};
    }
    timed.spared = true;
  }
  return std::nullopt;
}

}  // namespace caisson::recipes
