// SPDX-License-Identifier: BSD-3-Clause
#include "core/feed/roster.hpp"

#include <algorithm>

namespace caisson::feed {

uint64_t Roster::Row::unheard_ms(uint64_t now_ns) const {
  return lag.unheard_ms + (now_ns - std::min(now_ns, taken_ns)) / 1'000'000;
}

void Roster::take(const Report& report, uint64_t now_ns) {
  const std::lock_guard lock(mutex_);
  ++reports_;
  std::erase_if(rows_,
                [&](const auto& row) { return row.second.unheard_ms(now_ns) > kListedForMs; });
  for (const monitoring::MirrorLag& lag : report) {
    const auto known = rows_.find(lag.name);
    if (known == rows_.end()) {
      if (rows_.size() < kMirrorsListedMax) rows_.emplace(lag.name, Row{lag, now_ns});
    } else if (lag.unheard_ms <= known->second.unheard_ms(now_ns)) {
      known->second = {lag, now_ns};
    }
  }
}

Report Roster::rows(uint64_t now_ns) const {
  const std::lock_guard lock(mutex_);
  Report all;
  for (const auto& [name, row] : rows_) {
    if (row.unheard_ms(now_ns) > kListedForMs) continue;
    all.push_back(row.lag);
    all.back().unheard_ms = row.unheard_ms(now_ns);
  }
  return all;
}

uint64_t Roster::reports() const {
  const std::lock_guard lock(mutex_);
  return reports_;
}

}  // namespace caisson::feed
