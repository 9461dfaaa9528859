// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader/standby_limit.hpp"

#include <algorithm>

namespace caisson::replication {

StandbyLimit::StandbyLimit(Context& context, Term term, const Followers& followers,
                           Milestones& milestones, uint64_t now_ns)
    : c_(context), term_(term), followers_(followers), milestones_(milestones), now_ns_(now_ns) {
  milestones_.begin();
}

bool StandbyLimit::overdue(const Milestone& held) const {
  const uint64_t patience_ns = bounds_.ms * 1'000'000;
  return patience_ns != 0 && held.end < c_.state.tail().end && now_ns_ - held.ns > patience_ns;
}

// For the bound in entries, each entry is taken to be as small as possible.
Offset StandbyLimit::sure_end() const {
  Offset end{UINT64_MAX};
  const log::Cursor& tail = c_.state.tail();
  for_each(standbys_, [&](ReplicaId id) {
    const Milestone held = followers_.held_by(id);
    // The standby must hold the view with the present bounds, because it names these bounds when it
    // takes over.
    if (held.position < bounds_since_ || overdue(held)) {
      end = Offset{0};
      return;
    }
    end = std::min(end, held.end + bounds_.bytes);
    const uint64_t behind = tail.position - held.position;
    const uint64_t left = bounds_.entries - std::min(bounds_.entries, behind);
    if (bounds_.entries != 0) end = std::min(end, tail.end + left * log::kEntryAlignBytes);
  });
  return end;
}

bool StandbyLimit::allow(Offset end, uint32_t entries) const {
  bool allowed = true;
  const Position last = c_.state.tail().position + entries;
  for_each(standbys_, [&](ReplicaId id) {
    const Milestone held = followers_.held_by(id);
    allowed = allowed && held.position >= bounds_since_ && !overdue(held) &&
              end - held.end <= bounds_.bytes &&
              (bounds_.entries == 0 || last - held.position <= bounds_.entries);
  });
  return allowed;
}

Code StandbyLimit::ask(Offset end, uint32_t entries) const {
  if (standbys_.empty()) return Code::ok;
  const log::Cursor& tail = c_.state.tail();
  // The rest of a batch was checked with its first entry.
  if (tail != c_.state.batch_tail()) return Code::ok;
  const bool fits =
      end - tail.end <= bounds_.bytes && (bounds_.entries == 0 || entries <= bounds_.entries);
  if (!fits) return Code::too_large;
  if (allow(end, entries)) return Code::ok;
  refused_ = {tail.position, end - tail.end, entries};
  return c_.options.standby_refuses ? Code::held : Code::again;
}

void StandbyLimit::follow_view() {
  const log::Membership& view = c_.membership();
  standbys_ = view.standbys;
  standbys_.remove(c_.options.self);
  bounds_ = view.standby_bounds;
  bounds_since_ = c_.state.view_position();
  // The bounds count from the first of the latest views that name the same standbys and bounds.
  const auto& views = c_.state.views();
  for (auto run = views.rbegin(); run != views.rend(); ++run) {
    if (run->membership.standbys != view.standbys ||
        run->membership.standby_bounds != view.standby_bounds) {
      break;
    }
    bounds_since_ = run->first;
  }
  const log::Cursor& tail = c_.state.batch_tail();
  if (tail.term == term_) milestones_.note({tail.end, tail.position, now_ns_}, true);
}

bool StandbyLimit::watch(uint64_t now_ns) {
  now_ns_ = now_ns;
  Offset lowest{UINT64_MAX};
  bool late = false;
  for_each(standbys_, [&](ReplicaId id) {
    const Milestone held = followers_.held_by(id);
    lowest = std::min(lowest, held.end);
    late = late || overdue(held);
  });
  const log::Cursor& tail = c_.state.tail();
  if (tail == c_.state.batch_tail() && tail.term == term_) {
    const Milestone& last = milestones_.last();
    constexpr uint64_t kParts = Milestones::kParts;
    const bool apart =
        tail.end - last.end >= bounds_.bytes / kParts ||
        (bounds_.entries != 0 && tail.position - last.position >= bounds_.entries / kParts) ||
        (bounds_.ms != 0 && now_ns - last.ns >= bounds_.ms * 1'000'000 / kParts);
    // Without a point at the end of an idle log, its standbys would seem to lag for ever.
    milestones_.note({tail.end, tail.position, now_ns}, apart || lowest >= last.end);
  }
  milestones_.forget(lowest);
  return late;
}

// A new standby may still hold entries that it got as a learner, and that are not committed yet.
void StandbyLimit::tell_voters(uint64_t now_ns) {
  constexpr uint32_t kRoundsOfARepetition = 10;
  const ReplicaSet far = standbys_ & c_.options.far;
  if (far.empty() || now_ns < tell_at_ns_) return;
  tell_at_ns_ = now_ns + c_.toward(far, c_.options.retry_ns) / 5;
  for_each(far, [&](ReplicaId id) {
    const Milestone held = followers_.held_by(id);
    control::StandbyHolds& said = c_.standbys_hold[id.value];
    if (held.position > c_.state.committed()) return;
    // It is repeated for voters that have restarted.
    if (held.position == said.position && rounds_ % kRoundsOfARepetition != 0) return;
    said = {id, c_.membership().births[id.value], held.position, held.end};
    for_each(c_.membership().electors() - just(c_.options.self),
             [&](ReplicaId voter) { c_.outbox.send(voter, said); });
  });
  ++rounds_;
}

bool StandbyLimit::keeps_up(ReplicaId id) const {
  return followers_.attached(id) &&
         c_.state.tail().end - std::min(followers_[id].persisted, c_.state.tail().end) <=
             c_.options.standby_bounds.bytes;
}

StandbyLag StandbyLimit::lag_of(ReplicaId id) const {
  const Milestone held = followers_.held_by(id);
  const log::Cursor& tail = c_.state.tail();
  StandbyLag lag;
  lag.held = held.position;
  lag.bytes = tail.end - std::min(held.end, tail.end);
  lag.entries = tail.position - std::min(held.position, tail.position);
  lag.ns = held.end >= tail.end ? 0 : held.ns == 0 ? UINT64_MAX : now_ns_ - held.ns;
  const bool refused = held.position < refused_.after;
  const uint64_t next_bytes = std::max<uint64_t>(refused ? refused_.bytes : 0, log::entry_bytes(0));
  const uint64_t next_entries = std::max(refused ? refused_.entries : 0, 1U);
  lag.at_bound = held.position < bounds_since_ || overdue(held) ||
                 lag.bytes + next_bytes > bounds_.bytes ||
                 (bounds_.entries != 0 && lag.entries + next_entries > bounds_.entries);
  return lag;
}

}  // namespace caisson::replication
