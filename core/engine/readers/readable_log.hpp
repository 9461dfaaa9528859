// SPDX-License-Identifier: BSD-3-Clause
// A log of a node or of a mirror, as its readers see it. Any thread; with an inline poller, only
// that thread may call term() and ask_for_end().
#pragma once

#include <functional>
#include <string>

#include "caisson/options.hpp"
#include "core/engine/readers/entry_source.hpp"
#include "core/engine/readers/reader_holds.hpp"

namespace caisson::engine {

class ReadableLog {
 public:
  virtual ~ReadableLog() = default;
  virtual const LogOptions& options() const = 0;
  virtual const log::LogState& state() const = 0;
  // Readers get `trimmed` through here. With an archive, the ring may begin later.
  virtual Position trimmed() const = 0;
  // The log itself has dropped the entries through here. This copy may lack later ones, too.
  virtual Position dropped() const = 0;
  // True if a read from there fails with `damaged`, because the log has entries that this copy
  // lacks. With `trimmed`, a reader would take them for gone, and begin later.
  virtual bool lacks(Position from) const = 0;
  virtual Term term() const = 0;  // the newest one that is known here
  // A reader gets no entry unless this is ok: closed · set_back.
  virtual Code readable() const = 0;
  // The cause and the cure, if that is not ok, or if the entry at `position` is damaged.
  virtual std::string why_unreadable(Position position) const = 0;
  // Not 0: this copy has withdrawn in that term, and readers have to look for another one.
  virtual Term withdrawn_in() const { return {}; }
  virtual EntrySource entries(Position from) const = 0;
  virtual Result<Position> position_at(int64_t wall_ns, bool ends_span) const = 0;  // log_past.hpp

  // For a thread that waits for entries by other means, after each look that has found none.
  virtual void expect_entries() const {}
  // `done` gets a position that no earlier commit has passed, if a leader proves one in time.
  virtual void ask_for_end(uint64_t /*timeout_ns*/, const std::function<void(Position)>& /*done*/) {
  }
  virtual ReaderHolds& holds() = 0;
  // A seat of holds() for a client. Null: there is none.
  virtual ReaderHolds::Seat* hold_for_client(Position /*nothing_above*/,
                                             const std::string& /*name*/, uint64_t /*expires_ns*/) {
    return nullptr;
  }

  // Reading this entry may have to wait for a disk.
  bool archived(Position position) const {
    return position <= state().trimmed() && position > trimmed();
  }
};

}  // namespace caisson::engine
