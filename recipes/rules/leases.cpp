// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rules/leases.hpp"

namespace caisson::recipes {

void LeaseTimer::restart(const Leases& leases, Lease lease, uint64_t now_ns) {
  if (const auto old = due_ns_.extract(lease)) due_.erase({old.mapped(), lease});
  const auto found = leases.running.find(lease);
  if (found == leases.running.end()) return;
  const uint64_t ttl_ns = found->second.ttl_ns;
  const uint64_t due_ns = later(later(now_ns, ttl_ns), ttl_ns / 256 * delay_ + 1);
  due_ns_[lease] = due_ns;
  due_.emplace(due_ns, lease);
}

void LeaseTimer::update(Leases& leases, Term term, uint64_t now_ns) {
  const bool new_leader = std::exchange(term_, term) != term;
  if (std::exchange(leases.all_changed, false) || new_leader) {
    due_ns_.clear();
    due_.clear();
    for (const auto& each : leases.running) restart(leases, each.first, now_ns);
  }
  for (const Lease lease : std::exchange(leases.changed, {})) restart(leases, lease, now_ns);
}

std::optional<Record> LeaseTimer::take_due(const Leases& leases, uint64_t now_ns) {
  if (next_due_ns() > now_ns) return std::nullopt;
  const Lease lease = due_.begin()->second;
  restart(leases, lease, now_ns);
  return Record{Record::Kind::expire, lease.value, leases.running.at(lease).renewed.value,
                term_.value};
}

}  // namespace caisson::recipes
