// SPDX-License-Identifier: BSD-3-Clause
// Looks for corruption at rest. It reads the committed entries of our ring again, a piece at a
// time, and verifies them against the chain. A corrupt entry is copied from a peer (R44).
#pragma once

#include <cstdint>

#include "caisson/types.hpp"
#include "core/replication/context.hpp"
#include "core/replication/mender.hpp"

namespace caisson::replication {

class Scrubber {
 public:
  Scrubber(Context& context, Mender& mender);

  // Verifies one piece, if one is due. `idle`: this turn had nothing else to do.
  void poll(uint64_t now_ns, bool idle) {
    if (now_ns >= (idle ? due_ns_ : overdue_ns_)) [[unlikely]]
      verify(now_ns, 1);
  }
  // Verifies so many pieces at once, if one is due.
  void make_up(uint64_t now_ns, uint32_t pieces) {
    if (now_ns >= due_ns_) verify(now_ns, pieces);
  }
  const ScrubStatus& status() const { return status_; }

 private:
  // A piece of small entries takes about 10 us of a turn at most.
  static constexpr uint64_t kPieceBytes = 32 * 1024;
  static constexpr uint64_t kPauseNs = 1'000'000;      // between two pieces, at least
  static constexpr uint64_t kPatienceNs = 50'000'000;  // after that, a busy turn reads a piece, too
  static constexpr uint64_t kRetryNs = 20'000'000;     // until a corrupt entry is asked for again

  void verify(uint64_t now_ns, uint32_t pieces);
  void rest(uint64_t now_ns, uint64_t wait_ns);
  bool mend();

  Context& c_;
  Mender& mender_;
  const uint64_t bytes_per_s_;
  log::Cursor at_;  // after the last entry that was verified
  uint64_t due_ns_ = 0;
  uint64_t overdue_ns_ = 0;
  ScrubStatus status_;
};

}  // namespace caisson::replication
