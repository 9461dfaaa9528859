// SPDX-License-Identifier: BSD-3-Clause
// The mirrors that copy a log from one source, directly or not, by their reports. A mirror that has
// fallen silent stays listed for a while, so that an operator sees it. Any thread.
#pragma once

#include <map>
#include <mutex>

#include "core/feed/feed_format.hpp"

namespace caisson::feed {

class Roster {
 public:
  static constexpr uint64_t kListedForMs = 600'000;

  // A mirror that has changed its source is reported on two ways, and the newer report counts.
  void take(const Report& report, uint64_t now_ns);
  // Sorted by name.
  Report rows(uint64_t now_ns) const;
  uint64_t reports() const;  // so far

 private:
  struct Row {
    monitoring::MirrorLag lag;
    uint64_t taken_ns = 0;
    uint64_t unheard_ms(uint64_t now_ns) const;
  };

  mutable std::mutex mutex_;  // guards the rest
  std::map<std::string, Row> rows_;
  uint64_t reports_ = 0;
};

}  // namespace caisson::feed
