// SPDX-License-Identifier: BSD-3-Clause
// The logs of a node, as sources of mirrors (R57).
#pragma once

#include "core/engine/fabrics/one_sided_feed.hpp"
#include "core/engine/feeds/feeder.hpp"
#include "core/engine/logs/log_table.hpp"
#include "core/engine/reports/health_keeper.hpp"

namespace caisson::engine {

class Steward;

class ReplicaFeeds {
 public:
  // `logs`, `health` and `steward` outlive this object.
  ReplicaFeeds(const EngineOptions& options, const LogTable& logs, const HealthKeeper& health,
               const Steward& steward);
  Feeder& feeder() { return feeder_; }

 private:
  class ReplicaSource;
  std::shared_ptr<const feed::ClusterNews> cluster_news();
  Result<std::shared_ptr<const feed::Source>> find(uint64_t log);

  const LogTable& logs_;
  const HealthKeeper& health_;
  const Steward& steward_;
  // For the thread of the feeder.
  FeedAdapter adapter_;
  std::shared_ptr<const feed::ClusterNews> news_;
  uint64_t changes_seen_ = 0;

  Feeder feeder_;
};

}  // namespace caisson::engine
