// SPDX-License-Identifier: BSD-3-Clause
// How an application's state reaches a replica whose entries the others have trimmed.
//
// A log no longer holds trimmed entries; their effect is in the application's state. A replica with
// an empty region therefore needs that state before it can follow a leader. The engine carries it
// over the control links, from a replica that has it. The application reads the state at the
// source, and writes it at the target.
//
// recipes::Store (caisson/recipes/store.hpp) does all of this for a state machine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "caisson/types.hpp"

namespace caisson {

inline constexpr uint64_t kStateBytesUnknown = UINT64_MAX;

// A state of the application, as bytes that do not change.
struct StateSnapshot {
  // Identifies exactly these bytes, as long as a target may ask for them; not 0. If it stays the
  // same over a restart of the source, an interrupted transfer continues.
  uint64_t identity = 0;
  Position position;  // the state covers every entry through here, and no later one
  uint64_t bytes = kStateBytesUnknown;
};

// The part of an unfinished transfer that a target holds.
struct StatePart {
  StateSnapshot snapshot;  // identity 0: there is no unfinished transfer
  uint64_t bytes = 0;      // so many of the first bytes are held durably
};

// The problems of an application, for the health of its log. Each message names its fix.
struct StateCondition {
  // Not 0: the application cannot go on without a state that covers this position.
  Position wanted{};
  std::optional<Error> apply_error{};     // it applies no entries
  std::optional<Error> snapshot_error{};  // its durable state is corrupt, or cannot be saved
  // It marks nothing as applied. If the ring fills up for that reason, this replica counts as
  // absent (LogOptions::absent).
  bool stalled = false;
};

// Every replica of a log gets such a hook in LogOptions::state. One thread of the engine
// ("caisson-state") makes the calls, one at a time. It is never a poller, so a call may take long,
// and may call the log. A hook must not throw. The log's status shows an error that a hook returns,
// and the engine repeats the transfer later, with growing pauses.
class StateHook {
 public:
  virtual ~StateHook() = default;

  // ---- At a source ----

  // Returns a snapshot at `wanted` or above. If `identity` is not 0, it has to be that snapshot, or
  // the answer is Code::not_found. The snapshot must stay readable until end_reading(), and its
  // position must be durably applied here. not_yet: the application has not applied so much yet.
  virtual Result<StateSnapshot> begin_reading(Position wanted, uint64_t identity) = 0;
  // Reads the bytes from `offset` on. Fewer than out.size(): the snapshot ends there.
  virtual Result<size_t> read(uint64_t offset, std::span<std::byte> out) = 0;
  // The transfer has ended, or no target has asked for a while. Not called if begin_reading()
  // failed.
  virtual void end_reading() {}

  // ---- At a target ----

  // The position up to which the application durably holds the state.
  virtual Position installed() = 0;
  // The part of an unfinished transfer that is held durably, if there is one.
  virtual StatePart held() { return {}; }
  // Begins to receive this snapshot. Parts of any other snapshot may be deleted. The application's
  // present state stays until finish().
  virtual Result<void> begin_writing(const StateSnapshot& snapshot) = 0;
  // Called in the order of the offsets, beginning at 0 or at the end of held().
  virtual Result<void> write(uint64_t offset, std::span<const std::byte> bytes) = 0;
  // The whole snapshot was written. Makes it the application's state, durably and atomically. After
  // ok, installed() returns the snapshot's position, which the engine marks as applied. Subscribe
  // from the next position on.
  virtual Result<void> finish() = 0;

  // ---- At every replica ----

  // Called about 50 times in a second. Without a value, the engine fetches a state if the log is
  // trimmed beyond installed() when the replica starts, or while it replays the archive.
  virtual std::optional<StateCondition> condition() { return std::nullopt; }
  // true: entries may leave the ring for the archive before they are marked as applied, so no
  // append waits for a snapshot or a transfer. Any thread calls it, and the answer must not change.
  virtual bool applies_from_archive() const { return false; }
};

}  // namespace caisson
