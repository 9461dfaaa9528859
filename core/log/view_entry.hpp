// SPDX-License-Identifier: BSD-3-Clause
// Builds view entries that no leader appends. They are needed when a log is created, restored or
// continued after a lost quorum, and when a candidate names the regions of its founders.
#pragma once

#include <cstddef>
#include <vector>

#include "core/log/ring.hpp"
#include "core/log/view_format.hpp"

namespace caisson::log {

struct ViewEntry {
  std::vector<std::byte> bytes;
  Cursor behind;
};

// Returns the view entry of `term` that follows `at`. If `agreed`, the entry says that it is
// committed; otherwise it says nothing about that.
ViewEntry view_entry(const Cursor& at, const Membership& view, Term term, bool agreed = true);

// True if the entry only adds region ids or an owner to a view that is already in force. The
// entry of a creation or a recovery names a new view, and says that it is committed.
inline bool names_regions(const EntryHeader& header, const Membership& view) {
  return header.view == view.view.value && header.commit_lag != 0;
}

}  // namespace caisson::log
