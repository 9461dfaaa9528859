// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader/hand_over.hpp"

namespace caisson::replication {

Code HandOver::begin(ReplicaId to, uint64_t now_ns) {
  if (to == c_.options.self) return Code::ok;
  if (!c_.membership().voters.has(to)) return Code::not_found;
  if (!followers_.in_step().has(to) || c_.detector.suspected(to)) return Code::no_quorum;
  // Callers repeat their request. For a paused successor, appends wait only the first time.
  const bool paused = to == appointed_ && c_.detector.silence_ns(to) > now_ns - appointed_ns_;
  if (!paused) appoint(to, now_ns);
  return Code::ok;
}

// No replica suspects a live leader, so no follower would start an election. A leader that was
// removed therefore asks one voter after the other to take over, until one does.
void HandOver::retire(uint64_t now_ns) {
  const ReplicaSet voters = c_.membership().voters;
  const ReplicaSet in_step = voters & followers_.in_step();
  const ReplicaSet ready = in_step.empty() ? voters : in_step;
  ReplicaId next = ready.lowest();
  for_each(ready, [&](ReplicaId id) {
    if (next <= retired_to_ && id > retired_to_) next = id;
  });
  retired_to_ = next;
  appoint(next, now_ns);
}

void HandOver::appoint(ReplicaId successor, uint64_t now_ns) {
  successor_ = appointed_ = successor;
  appointed_ns_ = now_ns;
  writer_.end_run();  // appends wait from now on
  told_ = false;
  until_ns_ = now_ns + 4 * c_.retry_ns(successor);
}

// The successor is told to take over once all entries are committed, and persisted in its own ring.
// It then has nothing to fetch, and no replica has entries to remove. It need not have read the
// entries yet, because it scans its ring when it seals itself. If it loses its connection, this
// leader attaches it again.
uint32_t HandOver::poll(uint64_t now_ns) {
  if (now_ns >= until_ns_) {
    successor_ = ReplicaId{};
    return 1;
  }
  const log::Cursor& tail = c_.state.tail();
  const bool behind =
      c_.state.committed() != tail.position || followers_[successor_].persisted < tail.end;
  if (told_ || behind) return 0;
  c_.outbox.send(successor_, control::Succeed{term_});
  told_ = true;
  return 1;
}

}  // namespace caisson::replication
