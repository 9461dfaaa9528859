// SPDX-License-Identifier: BSD-3-Clause
// Finds out whether a log still holds the entry that a reader has seen last (R66). A restore, a
// takeover or a recovery gives up committed entries, and uses their positions again. A reader that
// went on at its next position would skip the new entries below it. One thread at a time.
#pragma once

#include <atomic>
#include <memory>

#include "core/engine/readers/readable_log.hpp"

namespace caisson::engine {

// The entry at `position` if that is committed and in the ring. Otherwise the last committed entry,
// or the last one that has left the ring. The term is 0 if the entry is corrupt.
Token committed_near(const log::LogState& state, Position position);

class Continuity {
 public:
  // `seen` is as SubscribeOptions::seen.
  explicit Continuity(Token seen = {})
      : seen_(seen), verdict_(seen.position == Position{} ? Code::ok : Code::not_yet) {}

  // Never waits. ok and set_back are final · not_yet: this replica is behind the reader; ask again
  // · damaged.
  Code check(ReadableLog& log) { return verdict_ == Code::not_yet ? examine(log) : verdict_; }
  bool decided() const { return verdict_ != Code::not_yet; }
  // After ok, it has its term also if the reader did not know that.
  Token seen() const { return seen_; }

 private:
  Code examine(ReadableLog& log);
  Code ask_for_the_end(ReadableLog& log);

  Token seen_;
  Code verdict_;
  std::shared_ptr<std::atomic<bool>> lost_;  // by the answer to a question
  uint64_t ask_ns_ = 0;                      // of the next question
};

}  // namespace caisson::engine
