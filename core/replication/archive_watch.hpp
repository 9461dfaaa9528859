// SPDX-License-Identifier: BSD-3-Clause
// Notices that the own archive stands still, and tells the leader of its troubles (R70). The
// archive's task cannot do so, because it may be the one that hangs. An application that holds the
// ring counts as the archive does.
#pragma once

#include "core/replication/context.hpp"

namespace caisson::replication {

class ArchiveWatch {
 public:
  explicit ArchiveWatch(Context& context)
      : c_(context), due_ns_(c_.options.archives ? 0 : UINT64_MAX) {}

  // A new base moves the hold of an archive, too, although it has taken nothing.
  void note_hold(Position archived) { moved_ |= archived > c_.state.trimmed(); }
  void note_application(bool stalled) {
    c_.application_stalled = stalled;
    due_ns_ = 0;
  }
  // `leader`: the one that this replica follows, or 0.
  void poll(ReplicaId leader, uint64_t now_ns) {
    if (now_ns >= due_ns_) [[unlikely]]
      look(leader, now_ns);
  }
  uint64_t due_ns() const {
    const bool troubled = c_.stalled || c_.application_stalled || c_.past != Past::whole;
    return had_all_ && has_all() && !troubled ? UINT64_MAX : due_ns_;
  }

 private:
  bool has_all() const {
    return c_.archived >= c_.state.committed() && c_.archived > c_.state.trimmed();
  }
  void look(ReplicaId leader, uint64_t now_ns);

  Context& c_;
  uint64_t due_ns_;
  bool moved_ = true;
  bool had_all_ = false;  // at the last look, which may be long ago
  uint64_t moved_ns_ = 0;
};

}  // namespace caisson::replication
