// SPDX-License-Identifier: BSD-3-Clause
// The ring of a mirror. It takes only entries that continue its chain, and drops its oldest ones
// when it needs their room. One thread at a time; state() is for all, as LogState says.
#pragma once

#include "core/log/log_state.hpp"

namespace caisson::feed {

class MirrorRing {
 public:
  // `ring` is mapped twice in a row, and outlives this object.
  MirrorRing(const LogIdentity& log, std::byte* ring, uint64_t ring_bytes);

  const log::LogState& state() const { return state_; }
  const log::Cursor& tail() const { return state_.tail(); }
  bool unused() const { return unused_; }  // it has never had an entry
  uint64_t copied_bytes() const { return copied_bytes_; }

  // Nothing above this position is dropped.
  void set_hold(Position hold) { hold_ = hold; }
  // The source has told this format level, so the mirrors that copy from this one have to read it.
  void raise_format_level(uint32_t level) { state_.raise_format_level(level); }
  // Comes first, if the entries through `last` are in an archive.
  void resume_after(const log::Cursor& last);
  // Drops all entries, and goes on after `base`. False: some are held.
  [[nodiscard]] bool rebase(const log::Cursor& base);

  // Takes the whole entries of `stretch` that follow the tail. They are committed at the source.
  // Readers get them in whole batches. ok · held: offer the stretch again later · damaged: the next
  // entry does not continue the chain · too_large: a batch does not fit into the ring.
  [[nodiscard]] Code take(const log::Stretch& stretch);

 private:
  Code take_entries(const log::Stretch& stretch);
  Code make_room(Offset end);
  void commit() { state_.commit(state_.batch_tail().position, state_.batch_tail().end); }

  std::byte* const ring_;
  log::LogState state_;
  Position hold_{UINT64_MAX};
  bool unused_ = true;
  uint64_t copied_bytes_ = 0;
};

}  // namespace caisson::feed
