// SPDX-License-Identifier: BSD-3-Clause
// Whether this build can run a node. Every build reads and writes the files of all nodes.
#pragma once

#include "base/parts.hpp"
#include "caisson/options.hpp"

namespace caisson::config {

inline Result<void> expect_parts_for(const EngineOptions& node) {
  [[maybe_unused]] const bool adapter =
      node.fabric == FabricKind::verbs || !node.verbs.address.empty() || !node.verbs.device.empty();
  if (!kWithRdma && adapter) return tl::unexpected(lacks_rdma());
  if (!kWithPmdk && node.persistence == PersistenceMode::real) return tl::unexpected(lacks_pmdk());
  return {};
}

}  // namespace caisson::config
