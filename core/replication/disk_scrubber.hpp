// SPDX-License-Identifier: BSD-3-Clause
// Compares the committed entries on a disk with the ring in memory, and writes those again that
// differ (R71). A node reads its file only when it starts, so faults would gather there unseen.
#pragma once

#include "core/replication/context.hpp"

namespace caisson::replication {

class DiskScrubber {
 public:
  explicit DiskScrubber(Context& context);

  void poll(uint64_t now_ns) {
    if (now_ns >= due_ns_) [[unlikely]]
      due_ns_ = now_ns + step();
  }
  uint64_t due_ns() const { return due_ns_; }
  uint64_t repaired() const { return repaired_; }  // pieces of the file

 private:
  uint64_t step();  // returns the pause after it
  bool choose_piece();
  bool sound_in_memory() const;

  Context& c_;
  uint64_t due_ns_;
  Offset at_;
  uint64_t bytes_ = 0;  // of the piece at at_; 0: none is being compared
  uint64_t round_ns_ = 0;
  uint64_t repaired_ = 0;
};

}  // namespace caisson::replication
