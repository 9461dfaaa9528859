// SPDX-License-Identifier: BSD-3-Clause
// The committed entries of a log, in order from a position on. Subscriptions, single reads, the
// reads of clients and the readers of backups all take their entries from here. One thread at a
// time.
#pragma once

#include <atomic>
#include <memory>

#include "core/engine/archive/log_past.hpp"
#include "core/log/log_state.hpp"
#include "pmem/region.hpp"

namespace caisson::engine {

class EntrySource {
 public:
  // `state`, `region` and `past` are of one log, and outlive this object.
  EntrySource(const log::LogState& state, const pmem::Region& region, Position from,
              const LogPast* past = nullptr)
      : state_(&state),
        region_(&region),
        past_(past != nullptr && past->archive() != nullptr ? past : nullptr),
        passed_{Position{from.value - 1}, Offset{}, Term{}, 0} {}

  // For a ring in ordinary memory.
  EntrySource(const log::LogState& state, Position from, const LogPast& past)
      : state_(&state),
        region_(nullptr),
        past_(past.archive() != nullptr ? &past : nullptr),
        passed_{Position{from.value - 1}, Offset{}, Term{}, 0} {}

  // The next entry, in place. It stays the next one until pass(). not_yet · trimmed · damaged. With
  // an archive, readers hold nothing in the ring, so the entry is a copy, valid until the next
  // call.
  Code peek(log::EntryView& out) { return past_ != nullptr ? copy_next(out) : peek_in_ring(out); }
  void pass(const log::EntryView& entry) {
    passed_ = entry.cursor;
    placed_ = true;
  }
  // For a reader without a hold, after it has copied the entry. ok: the copy has the entry's bytes.
  Code confirm_copy(const log::EntryView& entry) const {
    return past_ != nullptr ? Code::ok : confirm_in_ring(entry);
  }

  // The position before the next entry.
  Position passed() const { return passed_.position; }
  // The term of the entry there; 0: that entry is not committed yet.
  Term passed_term() const {
    Term term = passed_.term;
    if (!placed_) (void)state_->committed_term(passed_.position, term);
    return term;
  }

 private:
  struct Copies;

  bool poisoned() const { return region_ != nullptr && region_->poisoned(); }
  Code peek_in_ring(log::EntryView& out) const {
    const Code code =
        placed_ ? state_->read_next(passed_, out) : state_->read(passed_.position + 1, out);
    return poisoned() ? Code::damaged : code;
  }
  Code confirm_in_ring(const log::EntryView& entry) const {
    // Orders the copy before the look at the trim point. Bytes are reused only after the trim point
    // has moved.
    std::atomic_thread_fence(std::memory_order_acquire);
    if (state_->trimmed() >= entry.cursor.position) return Code::trimmed;
    return poisoned() ? Code::damaged : Code::ok;  // a lost page reads as zeros
  }
  Code copy_next(log::EntryView& out);

  const log::LogState* state_;
  const pmem::Region* region_;
  const LogPast* past_;  // null: there is no archive
  std::shared_ptr<Copies> copies_;
  log::Cursor passed_;
  bool placed_ = false;  // false: only the position of passed_ is known
};

}  // namespace caisson::engine
