// SPDX-License-Identifier: BSD-3-Clause
// Remembers how long a log was at which time. The leader needs this to say how far behind a standby
// is in entries and in time (R14), because the fabric reports only bytes. A few points are kept,
// about evenly spread. If the log of a standby ends between two points, the standby is taken to
// hold only the entries up to the earlier one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/invariant.hpp"
#include "caisson/types.hpp"

namespace caisson::replication {

struct Milestone {
  Offset end;  // of a batch
  Position position;
  uint64_t ns = 0;  // all entries after `end` were appended after this time; 0: unknown
};

class Milestones {
 public:
  // Allocates here, because a page fault in begin() would delay a failover.
  Milestones() : kept_(kKeptMax) { begin(); }

  // Forgets all points.
  void begin() { kept_.assign(1, Milestone{}); }

  // `at` is the end of the log now. The caller sets `wanted` if it lies far enough from the point
  // before. Leaving a point out costs precision and nothing else.
  void note(const Milestone& at, bool wanted) {
    Milestone& last = kept_.back();
    CAISSON_INVARIANT(at.end >= last.end, "a leader's log only grows");
    if (at.end == last.end && last.position.value != 0) {
      last.ns = at.ns;
    } else if (wanted && kept_.size() < kKeptMax) {
      kept_.push_back(at);
    }
  }

  const Milestone& last() const { return kept_.back(); }

  // The last point at or below `mark`; all 0 if there is none.
  Milestone reached(Offset mark) const {
    size_t low = 0, high = kept_.size();
    while (low < high) {
      const size_t middle = (low + high) / 2;
      if (kept_[middle].end <= mark) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low == 0 ? Milestone{} : kept_[low - 1];
  }

  // Drops points, because no later call of reached() asks below `mark`.
  void forget(Offset mark) {
    size_t gone = 0;
    while (gone + 1 < kept_.size() && kept_[gone + 1].end <= mark) ++gone;
    // Erasing moves the other points, so it is done only now and then.
    if (gone > kKeptMax / 8 || (gone > 0 && gone + 1 == kept_.size())) {
      kept_.erase(kept_.begin(), kept_.begin() + static_cast<std::ptrdiff_t>(gone));
    }
  }

  // The lag of a standby is known to one part in this many of its bound, or to one flush if that is
  // more.
  static constexpr uint64_t kParts = 256;

 private:
  static constexpr size_t kKeptMax = 4 * kParts;
  std::vector<Milestone> kept_;
};

}  // namespace caisson::replication
