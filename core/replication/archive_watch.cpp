// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/archive_watch.hpp"

#include <utility>

namespace caisson::replication {

// A sound archive flushes once in a second, which is the usual absent_after_ns.
void ArchiveWatch::look(ReplicaId leader, uint64_t now_ns) {
  due_ns_ = now_ns + c_.options.absent_after_ns / 5;
  if (std::exchange(moved_, false) || had_all_ || has_all()) moved_ns_ = now_ns;
  had_all_ = has_all();
  c_.stalled = now_ns - moved_ns_ >= 3 * c_.options.absent_after_ns ||
               (c_.application_stalled && !c_.replays());
  const bool lacking = c_.past != Past::whole;
  if (leader == ReplicaId{} || !(c_.stalled || lacking)) return;
  c_.outbox.send(leader, control::Holds{c_.durable.superblock().promised, 0, c_.history_free(),
                                        c_.stalled, lacking});
}

}  // namespace caisson::replication
