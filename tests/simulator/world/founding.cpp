// SPDX-License-Identifier: BSD-3-Clause
#include "tests/simulator/world/founding.hpp"

#include <string>

#include "tests/simulator/world/world.hpp"

namespace caisson::simtest {

namespace {

constexpr View kFoundingView{1};

// A later view may have admitted the region like any other.
bool has_place(const Machine& m, const log::Membership& view) {
  return !m.made_late || (view.view > kFoundingView && view.births[m.id.value] == m.birth);
}

// The votes count in the last view of the adopted log (P18). A leader may append a view of its own
// in the very turn in which it begins to serve.
const log::Membership& view_that_elected(const Machine& leader) {
  const log::LogState& state = leader.replica->log();
  const auto& views = state.views();
  size_t last = views.size() - 1;
  while (last > 0 && state.term_at(views[last].first) == leader.replica->leading()) --last;
  return views[last].membership;
}

}  // namespace

void Founding::shown(const Machine& m, const log::EntryView& entry) {
  if (over_ || entry.header.kind == kViewKind) return;
  over_ = true;
  // That release named no regions.
  if (!world_.options().old_release) require_every_founder(m);
}

// A founder that has not got the view with the regions of all could accept another region for one
// of them later.
void Founding::require_every_founder(const Machine& first) {
  const replication::ReplicaStatus status = first.replica->status();
  log::EntryView view;
  if (first.replica->log().read(status.view_position, view) != Code::ok) return;
  const uint64_t bytes = log::entry_bytes(view.header.payload_bytes);
  const Offset at{view.cursor.end.value - bytes};
  const auto named = first.region->ring_bytes_at(at, bytes);
  for_each(status.membership.electors(), [&](ReplicaId id) {
    const Machine& founder = world_.machine(id.value);
    const uint64_t region = status.membership.births[id.value];
    // A replica of another quorum system has no place.
    if (id.value == world_.options().odd || founder.wrecked) return;
    // The region that held the view is gone.
    if (region != 0 && region != founder.birth) return;
    if (region == 0 || founder.region->ring_bytes_at(at, bytes) != named) {
      world_.breach("P17", "the log serves before founder " + std::to_string(id.value) +
                               " knows the regions of the others");
    }
  });
}

void Founding::answered(const Machine& from, const control::SealReply& reply) {
  if (reply.code != Code::ok) return;
  Votes& votes = votes_[reply.term.value];
  (from.made_late ? votes.without : votes.with_place).add(from.id);
}

void Founding::led(const Machine& m) {
  const log::Membership& view = view_that_elected(m);
  const Votes& votes = votes_[m.replica->leading().value];
  ReplicaSet all = votes.with_place | votes.without;
  all.add(m.id);
  ReplicaSet entitled = votes.with_place;
  for_each(all - entitled, [&](ReplicaId id) {
    if (has_place(world_.machine(id.value), view)) entitled.add(id);
  });
  if (!has_place(m, view)) entitled.remove(m.id);
  if (view.elects(all) && !view.elects(entitled)) {
    world_.breach("P17", "replica " + std::to_string(m.id.value) +
                             " leads by the vote of a region that was made anew");
  }
}

void Founding::look(const Machine& m) {
  if (!m.made_late || !m.up()) return;
  const replication::ReplicaStatus status = m.replica->status();
  if (status.leader == ReplicaId{} || status.leader == m.id) return;
  const Machine& leader = world_.machine(status.leader.value);
  if (!leader.up() || leader.replica->leading() != status.term) return;
  // One that was dismissed is still sent the view that says so, and counts for nothing.
  const log::Membership view = leader.replica->status().membership;
  if (view.electors().has(m.id) && !has_place(m, view)) {
    world_.breach("P17", "replica " + std::to_string(leader.id.value) + " counts replica " +
                             std::to_string(m.id.value) + ", whose region was made anew");
  }
}

}  // namespace caisson::simtest
