// SPDX-License-Identifier: BSD-3-Clause
// Logs that are created, changed and removed while a cluster runs. Client has the calls, and
// docs/operate/changes.md explains them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "caisson/options.hpp"

namespace caisson {

// The settings of a log that are the same on all nodes. LogOptions explains them.
struct LogSettings {
  uint64_t ring_bytes = uint64_t{64} << 20;
  Quorums quorum = Quorums::majority;
  uint32_t commit_quorum = 0;
  uint64_t retention_bytes = 0;
  uint64_t retention_age_ms = 0;
  std::optional<bool> archive{};  // not set: as the cluster's first log
  ReplicaSet nodes{};             // that have the log; empty: all, also later ones
  bool operator==(const LogSettings&) const = default;
};

enum class LogPhase : uint8_t { ready, creating, removed };

struct LogListing {
  std::string name;
  uint64_t id = 0;  // a later log of the same name has another one
  LogPhase phase = LogPhase::ready;
  LogSettings settings;
};

// A limit that is not set stays as it is. 0: no limit.
struct RetentionChange {
  std::optional<uint64_t> bytes{};
  std::optional<uint64_t> age_ms{};
  bool accept_loss = false;  // a lower limit needs this, because it drops entries
  bool reopen = false;       // see Client::resize_log(); only for a log without an archive
  bool operator==(const RetentionChange&) const = default;
};

// A change that the cluster has agreed on.
struct Changed {
  uint64_t version = 0;  // of the catalogue
  bool adopted = false;  // it was the first one, and has taken over the values of the nodes' files
  ReplicaSet unconfirmed;  // these nodes have not carried it out yet, and do so when they can
  bool operator==(const Changed&) const = default;
};

}  // namespace caisson
