// SPDX-License-Identifier: BSD-3-Clause
// Notices that the own archive stands still, and tells the leader of its troubles (R70). The
// archive's thread cannot do so, because it may be the one that hangs.
#pragma once

#include "core/replication/context.hpp"

namespace caisson::replication {

class ArchiveWatch {
 public:
  explicit ArchiveWatch(Context& context)
      : c_(context), due_ns_(c_.options.archives ? 0 : UINT64_MAX) {}

  // A new base moves the hold of an archive, too, although it has taken nothing.
  void note_hold(Position archived) { moved_ |= archived > c_.state.trimmed(); }
  // `leader`: the one that this replica follows, or 0.
  void poll(ReplicaId leader, uint64_t now_ns) {
    if (now_ns >= due_ns_) [[unlikely]]
      look(leader, now_ns);
  }

 private:
  void look(ReplicaId leader, uint64_t now_ns);

  Context& c_;
  uint64_t due_ns_;
  bool moved_ = true;
  uint64_t moved_ns_ = 0;
};

}  // namespace caisson::replication
