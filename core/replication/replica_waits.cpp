// SPDX-License-Identifier: BSD-3-Clause
// How a replica waits without holding up its poller: for its disk, and for its next deadline.
#include "core/replication/replica_impl.hpp"

namespace caisson::replication {

bool ReplicaImpl::waits_for_disk(uint64_t now_ns) {
  const bool shut = c_.waits_for_disk();
  (void)c_.region.superblock_state();  // a failure poisons the region
  if (!shut) return false;
  if (!shut_ns_) shut_ns_ = now_ns;
  if (!c_.region.behind()) {
    go_on_after_disk(now_ns);
  } else if (c_.region.hangs()) {
    // The heartbeats go on, so peers have to hear that this replica neither leads nor follows.
    c_.outbox.drop_all();
    unanswered_.reset();
    if (election_.stage() != Election::Stage::idle) step_down(now_ns);
    say_hello(now_ns);
  }
  return c_.waits_for_disk() || poisoned();
}

void ReplicaImpl::go_on_after_disk(uint64_t now_ns) {
  const uint64_t waited_ns = now_ns - std::exchange(shut_ns_, std::nullopt).value_or(now_ns);
  c_.promise_ns = std::min(waited_ns, c_.options.quorum_patience_ns);
  c_.durable.note_caught_up();
  c_.endpoint.publish_promise(promised(), c_.announced_birth);  // before any reply (P19)
  const DiskGate::Messages arrived = c_.outbox.open();
  follower_.publish();
  election_.begin_to_wait(now_ns);
  quiet_until_ns_ = std::max(
      quiet_until_ns_, now_ns + c_.in_election(c_.options.leaderless_patience_ns +
                                               c_.random.below(c_.options.election_jitter_ns + 1)));
  hello_ns_ = now_ns;
  if (const auto seal = std::exchange(unanswered_, std::nullopt))
    answer_seal(seal->first, seal->second, now_ns);
  if (election_.stage() == Election::Stage::won) lead(now_ns);
  for (const auto& [from, message] : arrived) on_message(from, message, reading_ns_);
}

// The many time limits of work under way are met by a tick, which slows down while nothing happens.
uint64_t ReplicaImpl::pause_ns(uint64_t now_ns) {
  if (closed_) return UINT64_MAX;
  now_ns = steady(now_ns);
  const uint64_t longest_ns = std::min<uint64_t>(c_.options.retry_ns, 25'000'000);
  if (poisoned() || c_.waits_for_disk()) return shut_ns_ || withdrawn_ ? longest_ns : 0;
  const uint64_t tick_ns =
      polled_ns_ + std::clamp((polled_ns_ - worked_ns_) / 2, longest_ns / 5, longest_ns);
  uint64_t due_ns = UINT64_MAX;
  // Work that the last turn has left undone, although it was due, waits for something else.
  const auto note = [&](uint64_t at_ns) {
    due_ns = std::min(due_ns, at_ns > polled_ns_ ? at_ns : tick_ns);
  };
  if (!calm()) {
    note(tick_ns);
    note(quiet_until_ns_);
  }
  if (leader_) std::ranges::for_each(leader_->deadlines(polled_ns_), note);
  note(follower_.due_ns());
  note(disk_scrubber_.due_ns());
  note(archive_watch_.due_ns());
  return std::min(due_ns - std::min(due_ns, now_ns), c_.endpoint.pause_ns());
}

}  // namespace caisson::replication
