// SPDX-License-Identifier: BSD-3-Clause
// The settings of a node that have to be equal on all nodes (R64). docs/configuration.md lists
// them.
#pragma once

#include <memory>
#include <vector>

#include "core/engine/log_impl.hpp"
#include "core/links/settings.hpp"

namespace caisson::engine {

class NodeSettings {
 public:
  // Precondition: no poller runs yet. Both arguments outlive this object.
  NodeSettings(const EngineOptions& options, const std::vector<std::unique_ptr<LogImpl>>& logs);

  Settings operator()() const;  // any thread

 private:
  bool add_founding(const LogImpl& log, const std::string& prefix, Settings& settings) const;

  const EngineOptions& options_;
  const std::vector<std::unique_ptr<LogImpl>>& logs_;
  std::vector<Position> founded_at_;  // of each log: its first view; 0: this replica was no founder
};

}  // namespace caisson::engine
