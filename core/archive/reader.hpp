// SPDX-License-Identifier: BSD-3-Clause
// Reads the entries of an archive, across its segments. It never skips one. One thread at a time.
#pragma once

#include "core/archive/catalog.hpp"
#include "core/archive/segment_reader.hpp"

namespace caisson::archive {

class Reader {
 public:
  explicit Reader(const Catalog& catalog) : catalog_(catalog) {}

  // Is fastest for the entry of the last call, and for the next one. The view is valid until
  // another entry is read. Errors: those of Catalog::lack() · io, denied: a file cannot be opened.
  [[nodiscard]] Code read(Position p, log::EntryView& out) {
    if (open_ && p == open_->cursor().position + 1 && open_->next(view_) == Code::ok) [[likely]] {
      out = view_;
      return Code::ok;
    }
    return find(p, out);
  }

 private:
  Code find(Position p, log::EntryView& out);

  const Catalog& catalog_;
  std::optional<SegmentReader> open_;
  log::EntryView view_;                     // the entry before the cursor of open_
  std::pair<uint64_t, Position> failed_{};  // the serial of a segment, and the entry in it
};

}  // namespace caisson::archive
