// SPDX-License-Identifier: BSD-3-Clause
// The log of a replica that does not run, for reading.
#pragma once

#include <memory>
#include <optional>

#include "caisson/options.hpp"
#include "core/log/log_state.hpp"
#include "pmem/region.hpp"

namespace caisson::engine {

struct StoppedLog {
  // The errors of FileRegion::open_read_only(), and of the superblock.
  static Result<StoppedLog> open(const EngineOptions& options, const LogOptions& log);

  std::unique_ptr<const pmem::Region> region;
  std::unique_ptr<log::LogState> state;
};

struct LackingPast {
  Position from;
  Position through;
};
// The untrimmed entries that have left the ring, and that the archive lacks, all or some of them.
Result<std::optional<LackingPast>> lacking_past(const EngineOptions& options,
                                                const LogOptions& log);

}  // namespace caisson::engine
