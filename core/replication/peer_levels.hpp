// SPDX-License-Identifier: BSD-3-Clause
// The formats that the peers of one replica have told this process (P28).
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>

#include "caisson/types.hpp"
#include "core/log/format_level.hpp"

namespace caisson::replication {

class PeerLevels {
 public:
  void note(ReplicaId peer, const log::Formats& formats) {
    told_[peer.value] = formats;
    older_ = formats.reads < log::kFormatLevelMax ? older_ | just(peer) : older_ - just(peer);
    if (formats.level <= log::kFormatLevelMax) highest_ = std::max(highest_, formats.level);
  }

  // The highest level that a peer has ever told, among those that this release reads.
  uint32_t highest() const { return highest_; }
  // The peers whose latest message came from a release that does not read kFormatLevelMax.
  ReplicaSet older() const { return older_; }
  // True if the latest message of `peer` has told `level`, or a lower one.
  bool is_at_most(ReplicaId peer, uint32_t level) const {
    const std::optional<log::Formats>& told = told_[peer.value];
    return told.has_value() && told->level <= level;
  }

 private:
  std::array<std::optional<log::Formats>, kReplicaIdMax + 1> told_{};
  ReplicaSet older_;
  uint32_t highest_ = log::kFormatLevelMin;
};

}  // namespace caisson::replication
