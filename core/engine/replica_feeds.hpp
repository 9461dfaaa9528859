// SPDX-License-Identifier: BSD-3-Clause
// The logs of a node, as sources of mirrors (R57).
#pragma once

#include <map>

#include "core/engine/fabrics/one_sided_feed.hpp"
#include "core/engine/feeder.hpp"
#include "core/engine/health_keeper.hpp"
#include "core/engine/log_table.hpp"

namespace caisson::engine {

class ReplicaFeeds {
 public:
  // `logs` and `health` outlive this object.
  ReplicaFeeds(const EngineOptions& options, const LogTable& logs, const HealthKeeper& health);
  Feeder& feeder() { return feeder_; }

 private:
  Result<std::shared_ptr<const feed::Source>> find(uint64_t log);

  const LogTable& logs_;
  const HealthKeeper& health_;
  // For the thread of the feeder.
  FeedAdapter adapter_;
  std::map<const LogImpl*, std::shared_ptr<const feed::Source>> sources_;

  Feeder feeder_;
};

}  // namespace caisson::engine
