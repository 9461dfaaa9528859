// SPDX-License-Identifier: BSD-3-Clause
// Follows the entries of one segment. It verifies them, keeps the summary and the index, and says
// where the segment ends.
#pragma once

#include <deque>
#include <memory>
#include <vector>

#include "core/archive/segment_format.hpp"

namespace caisson::archive {

// Reads are so large that every entry fits.
inline constexpr uint64_t kStretchBytesMax = (uint64_t{1} << 20) + (uint64_t{64} << 10);

// A segment ends after the first time mark beyond a multiple of these. Replicas with the same
// values therefore make the same segments.
struct Cuts {
  uint64_t bytes = UINT64_MAX / 2;  // of the log
  uint64_t age_ns = UINT64_MAX;
};

using Points = std::vector<Point>;

// One file of an archive.
struct Segment {
  Summary summary;
  // Up to here it is part of the log. This is `summary.last`, unless a later segment overlaps it.
  log::Cursor end;
  std::shared_ptr<const Points> points{};  // null: the index is in the file
  bool finished = false;
  bool damaged = false;
  uint64_t serial = 0;  // another file of the same name has another one

  Position before() const { return summary.before.position; }
  std::string name() const { return segment_name(before()); }
};

// Ascending by their first entries. A new member adds thousands at the front, one by one.
using Segments = std::deque<Segment>;

class Outline {
 public:
  enum class Stop : uint8_t {
    dry,     // the next entry is not wholly there
    cut,     // the segment ends here
    broken,  // the next entry does not continue the chain
  };

  // Without cuts, the segment ends only where its bytes do.
  explicit Outline(const log::Cursor& before, std::optional<Cuts> cuts = std::nullopt)
      : summary_{before, before}, cuts_(cuts), pointed_(before.end) {}

  // Takes the entries after last(). Precondition: `stretch` begins there, or earlier.
  Stop take(const log::Stretch& stretch);
  void set_cuts(const Cuts& cuts) { cuts_ = cuts; }

  const Summary& summary() const { return summary_; }
  const log::Cursor& last() const { return summary_.last; }
  Segment segment() const { return {summary_, summary_.last, std::make_shared<Points>(points_)}; }

 private:
  bool take_mark(const log::TimeMark& mark);  // true: the segment ends after it

  Summary summary_;
  std::optional<Cuts> cuts_;
  Points points_;
  Offset pointed_;  // by the last point
};

}  // namespace caisson::archive
