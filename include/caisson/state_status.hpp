// SPDX-License-Identifier: BSD-3-Clause
// The status of an application's state. docs/reference/status.md explains each field.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "caisson/types.hpp"

namespace caisson::monitoring {

struct ErrorStatus {
  std::string code;
  std::string message;
};

// A transfer of the application's state.
struct StateProgress {
  ReplicaId replica;
  Position position;
  uint64_t bytes_done = 0;
  std::optional<uint64_t> bytes_of;
  std::optional<ErrorStatus> error;
};

// The state that this replica receives, and the one that it gives.
struct StateTransferStatus : StateProgress {
  bool hook = false;
  std::string phase;
  Position wanted;
  uint64_t bytes_per_s = 0;
  uint64_t attempts = 0;
  std::optional<StateProgress> serving;
  bool replays = false;
  std::optional<ErrorStatus> apply_error{};
  std::optional<ErrorStatus> snapshot_error{};
};

}  // namespace caisson::monitoring
