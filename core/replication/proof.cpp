// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/proof.hpp"

#include <algorithm>
#include <array>
#include <optional>

namespace caisson::replication {

namespace {

constexpr uint32_t kWalkedMax =
    4096;  // entries read from a ring; if there are more, try again later

using Standings = std::array<transport::Standing, kReplicaIdMax + 1>;

// The published promises of all voters, and our own. With a `round`, as far as they have arrived.
Standings words(const Context& c, uint64_t round = 0) {
  Standings all{};
  const log::Superblock& own = c.durable.superblock();
  for_each(c.state.possible_voters() - just(c.options.self), [&](ReplicaId id) {
    all[id.value] = round != 0 ? c.endpoint.standing_since(id, round) : c.endpoint.standing_of(id);
  });
  all[c.options.self.value] = {own.promised, c.birth(), own.trim.end, c.state.tail().position,
                               own.damaged_through.value};
  return all;
}

// ok: no leader above `term` can have been elected before the promises were read. The replicas of
// `readable` that still promise `term` meet every quorum of every view that an election may ask.
// With `commits` they also meet every quorum that may have committed. A replica that has trimmed
// beyond `lapped_above` does not count.
Code unsealed(const Context& c, const Standings& all, Term term, ReplicaSet readable,
              Offset lapped_above, bool commits) {
  const auto& views = c.state.views();
  for (size_t i = views.size(); i-- > 0;) {
    const log::Membership& view = views[i].membership;
    ReplicaSet bound;
    bool higher = false;
    for_each(view.electors() & readable, [&](ReplicaId id) {
      const transport::Standing& word = all[id.value];
      if (word.birth != view.births[id.value]) return;  // the promise of another region
      higher = higher || word.promised > term;
      if (word.promised == term && word.head <= lapped_above) bound.add(id);
    });
    if (higher) return Code::not_leader;
    if (!view.meets_elections(bound)) return Code::no_quorum;
    if (commits && !view.meets_commits(bound)) return Code::no_quorum;
    if (views[i].first <= c.state.committed()) break;  // older views are over
  }
  return Code::ok;
}

bool load(const Context& c, ReplicaId id, Offset at, log::EntryHeader& header) {
  if (id != c.options.self) return c.endpoint.read(id, at, &header, sizeof header);
  header = log::load_header(c.state.ring().at(at));
  return true;
}

// The last entry of `term` that the replica's ring holds after our tail. Headers are enough,
// because a payload that is still on its way only makes us wait for it. Nothing if the ring cannot
// be read or goes on too far, or if it names a view that we have to know first.
std::optional<Position> reach(const Context& c, ReplicaId id, Term term) {
  Position last = c.state.tail().position;
  Offset at = c.state.tail().end;
  const Offset lap = at + c.state.ring().bytes();
  for (uint32_t i = 0; i < kWalkedMax; ++i) {
    if (at >= lap) return last;
    log::EntryHeader header;
    if (!load(c, id, at, header)) return std::nullopt;
    if (header.position != last.value + 1 || header.term != term.value ||
        header.offset_line != log::offset_line(at) || !log::header_sound(header)) {
      return last;
    }
    if (header.kind == static_cast<uint8_t>(log::Kind::view)) return std::nullopt;
    last = last + 1;
    at = at + log::entry_bytes(header.payload_bytes);
  }
  return std::nullopt;
}

}  // namespace

Proof prove_leading(const Context& c, Term term, uint64_t round) {
  const Code code = unsealed(c, words(c, round), term, {~uint64_t{0}}, Offset{UINT64_MAX}, false);
  return {code, c.state.committed()};
}

Proof prove_following(const Context& c, const Follower& follower) {
  const Term term = c.durable.superblock().promised;
  if (!follower.granted() || follower.unsure() || c.state.term_at(c.state.committed()) != term) {
    return {};
  }
  // First the rings, then the promises. A replica that still promises the term had let no other
  // leader write when its ring was read.
  std::array<Position, kReplicaIdMax + 1> last{};
  ReplicaSet readable;
  for_each(c.state.possible_voters() | just(c.options.self), [&](ReplicaId id) {
    const auto reached = reach(c, id, term);
    if (!reached.has_value()) return;
    readable.add(id);
    last[id.value] = *reached;
  });
  const Standings all = words(c);
  // A damaged replica says nothing of what was committed, nor does one whose headers end below what
  // it has validated (R44). In the second case its ring is read once more, because more may have
  // arrived since the first read.
  for_each(readable, [&](ReplicaId id) {
    const transport::Standing& word = all[id.value];
    if (word.fault == 0 && word.validated > last[id.value]) {
      last[id.value] = reach(c, id, term).value_or(Position{});
    }
    if (word.fault != 0 || word.validated > last[id.value]) readable.remove(id);
  });
  Position furthest = c.state.tail().position;
  for_each(readable, [&](ReplicaId id) { furthest = std::max(furthest, last[id.value]); });
  return {unsealed(c, all, term, readable, c.state.tail().end, true), furthest};
}

}  // namespace caisson::replication
