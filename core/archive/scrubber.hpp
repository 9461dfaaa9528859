// SPDX-License-Identifier: BSD-3-Clause
// Reads the segments of an archive again, slowly, to find corrupt ones while peers still have them.
#pragma once

#include "core/archive/segment_reader.hpp"
#include "core/archive/shelf.hpp"

namespace caisson::archive {

class SegmentScrubber {
 public:
  // bytes_per_s 0: it only looks whether the files are there. That is done every `look_ns`, which
  // is also the shortest pause between two rounds.
  SegmentScrubber(Shelf& shelf, uint64_t bytes_per_s, uint64_t look_ns, uint64_t now_ns)
      : shelf_(shelf),
        bytes_per_s_(bytes_per_s),
        look_ns_(look_ns),
        looked_ns_(now_ns),
        due_ns_(bytes_per_s != 0 ? now_ns + look_ns : UINT64_MAX) {}

  // Returns when it is due again.
  uint64_t poll(uint64_t now_ns);
  uint64_t rounds() const { return rounds_; }

 private:
  uint64_t step();  // returns the pause after it
  Code begin(const Segment& segment);
  uint64_t end_round();

  Shelf& shelf_;
  const uint64_t bytes_per_s_;
  const uint64_t look_ns_;
  uint64_t looked_ns_;
  uint64_t due_ns_;
  std::optional<SegmentReader> reader_;
  Position passed_;        // in this round
  uint64_t round_ns_ = 0;  // the time that its reads were given
  uint64_t rounds_ = 0;
};

}  // namespace caisson::archive
