// SPDX-License-Identifier: BSD-3-Clause
// The fixed sizes, times and limits of a leader.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/log/entry_format.hpp"

namespace caisson::replication {

struct LeaderConstants {
  // While appends wait, small entries are staged in a buffer, which is written to the rings at this
  // size (docs/decisions.md).
  static constexpr size_t kFanBytes = 1024;
  // Larger payloads are not staged, because copying them would cost more than it saves.
  static constexpr size_t kStagedPayloadMax = 1024;
  // Larger payloads are written in pieces of this size. The checksum of a piece is computed while
  // the one before drains.
  static constexpr size_t kChunkBytes = 1024;
  // The most that a catch-up writes at once after a pause, and the smallest piece that it writes
  // while more is missing. An append that waits for such a write is hardly delayed.
  static constexpr uint64_t kCatchUpBytes = 256 * 1024;
  static constexpr uint64_t kCatchUpPieceBytes = 16 * 1024;
  static constexpr uint64_t kTendEvery_ns = 20'000;
  static constexpr uint64_t kBaseRetries = 20;
  // Kept free of appends, in addition to the room for checkpoints, so that term-start entries of
  // later leaders fit into a ring that is not trimmed.
  static constexpr uint64_t kHeadroomBytes = 32 * 1024;
  static constexpr size_t kCheckpointPartBytes = 32 * 1024;
  static constexpr uint32_t kIncarnationMax = 1u << 31;  // the highest that a client may name
  static constexpr size_t kStagingBytes = kFanBytes + log::entry_bytes(kStagedPayloadMax);
};

}  // namespace caisson::replication
