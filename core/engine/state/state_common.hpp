// SPDX-License-Identifier: BSD-3-Clause
// The parts that both ends of a state transfer (R26) use: their log, the way out for frames, the
// pace, and the report on their progress.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>

#include "caisson/state_transfer.hpp"
#include "caisson/types.hpp"
#include "core/control/state_format.hpp"

namespace caisson::engine {

// The log, as seen from outside its poller. Any thread.
class StateLog {
 public:
  virtual ~StateLog() = default;
  virtual LogIdentity identity() const = 0;
  // Not 0: this replica lacks trimmed entries, so the application needs a state that covers this
  // position.
  virtual Position base_wanted() const = 0;
  // The application will read entries that the archive has yet to fetch.
  virtual bool fetches() const = 0;
  virtual Position committed() const = 0;
  virtual bool counts() const = 0;  // here, as a sound and admitted voter or standby
  virtual ReplicaSet peers() const = 0;
  virtual ReplicaSet suspected() const = 0;
  virtual ReplicaId leader() const = 0;  // 0: not known
  virtual void mark_installed(Position p) = 0;
  // Nothing above p is trimmed while it is held. Without a value, the hold ends.
  // `wanted` is what the target has asked for.
  virtual void hold(std::optional<Position> p, Position wanted) = 0;
  void release() { hold(std::nullopt, {}); }
};

using StateSend = std::function<void(ReplicaId to, const control::StateFrame& frame)>;

// Limits a transfer to so many bytes per second on average. After some bytes were sent, the next
// ones wait until the time for them has passed.
class StatePace {
 public:
  explicit StatePace(uint64_t bytes_per_s) : bytes_per_s_(std::max<uint64_t>(bytes_per_s, 1)) {}
  bool due(uint64_t now_ns) const { return now_ns + kAheadNs >= due_ns_; }
  uint64_t due_ns() const { return due_ns_; }
  void spend(uint64_t now_ns, uint64_t bytes) {
    const auto cost = static_cast<unsigned __int128>(bytes) * 1'000'000'000 / bytes_per_s_;
    due_ns_ = std::max(due_ns_, now_ns) + static_cast<uint64_t>(cost);
  }

 private:
  static constexpr uint64_t kAheadNs = 1'000'000;  // so a high rate allows several pieces at once

  uint64_t bytes_per_s_;
  uint64_t due_ns_ = 0;
};

enum class StatePhase : uint8_t {
  idle,       // nothing is wanted
  asking,     // looks for a replica that has the state
  copying,    // receives it
  pausing,    // something failed; it is tried again after a while
  installed,  // the application has it; the log is about to follow
};
std::string_view name(StatePhase phase);

struct StateReport {
  StatePhase phase = StatePhase::idle;
  Position wanted;
  StateSnapshot snapshot;
  ReplicaId peer;  // target: its source; source: the replica that asked last, 0: none
  uint64_t done_bytes = 0;
  uint64_t bytes_per_s = 0;
  uint64_t attempts = 0;       // transfers that were begun
  std::optional<Error> error;  // the last one, until bytes flow again
};

}  // namespace caisson::engine
