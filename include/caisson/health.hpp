// SPDX-License-Identifier: BSD-3-Clause
// The judgement of a cluster's health. docs/operate/health.md explains it, and
// docs/reference/status.md each field.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "caisson/types.hpp"

namespace caisson::monitoring {

// A loss of availability or of redundancy.
struct Trouble {
  std::string cause;
  ReplicaId replica;
  std::string log;
  std::string what;
  std::string cure;
  bool operator==(const Trouble&) const = default;
};

struct LogHealth {
  std::string name;
  std::string level;
  ReplicaId leader;
  bool takes_appends = false;
  uint32_t survives = 0;
  std::vector<ReplicaId> in_step;
  std::vector<ReplicaId> awaited;
  bool operator==(const LogHealth&) const = default;
};

struct Health {
  std::string level;
  std::vector<LogHealth> logs;
  std::vector<Trouble> troubles;
  bool operator==(const Health&) const = default;
};

// Whether one node can take part in changes of the cluster.
struct CatalogueStatus {
  uint64_t version = 0;
  uint64_t applied = 0;
  bool has_quorum = false;
  std::vector<std::string> problems;
};

}  // namespace caisson::monitoring
