// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/proof.hpp"

#include <algorithm>
#include <array>

#include "base/invariant.hpp"

namespace caisson::replication {

namespace {

constexpr uint32_t kWalkedMax = 4096;  // entries of one ring
// The poller waits for each read of another ring, and has no heartbeat meanwhile. Mostly the first
// read finds that nothing follows, so it takes only a header.
constexpr std::array<size_t, 8> kReadBytes{
    sizeof(log::EntryHeader), 4 << 10, 32 << 10, 32 << 10, 32 << 10, 32 << 10, 32 << 10, 32 << 10};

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

// The headers of one ring, at rising offsets.
class Headers {
 public:
  Headers(const Context& c, ReplicaId id) : c_(c), id_(id) {}

  // io: the ring cannot be read · too_large: that would take too many reads.
  Code load(Offset at, log::EntryHeader& header) {
    if (id_ == c_.options.self) {
      header = log::load_header(c_.state.ring().at(at));
      return Code::ok;
    }
    if (at >= end_) {
      if (reads_ == kReadBytes.size()) return Code::too_large;
      const size_t bytes = std::min<uint64_t>(kReadBytes[reads_++], c_.state.ring().bytes());
      if (!c_.endpoint.read(id_, at, copy_.data(), bytes)) return Code::io;
      begin_ = at;
      end_ = at + bytes;
    }
    CAISSON_INVARIANT(at >= begin_ && at + sizeof header <= end_,
                      "a header lies within the copied bytes");
    header = log::load_header(copy_.data() + (at - begin_));
    return Code::ok;
  }

 private:
  static_assert(sizeof(log::EntryHeader) <= kCacheLineBytes, "a header lies within one copy");

  const Context& c_;
  const ReplicaId id_;
  size_t reads_ = 0;
  Offset begin_, end_;  // of the copy
  std::array<std::byte, kReadBytes.back()> copy_;
};

// The last entry of `term` that the replica's ring holds after our tail. Headers are enough,
// because a payload that is still on its way only makes us wait for it. io: the ring cannot be read
// · too_large: it goes on too far · not_yet: it names a view that we have to know first.
tl::expected<Position, Code> reach(const Context& c, ReplicaId id, Term term) {
  Position last = c.state.tail().position;
  Offset at = c.state.tail().end;
  const Offset lap = at + c.state.ring().bytes();
  Headers headers(c, id);
  for (uint32_t i = 0; i < kWalkedMax; ++i) {
    if (at >= lap) return last;
    log::EntryHeader header;
    if (const Code code = headers.load(at, header); code != Code::ok) return tl::unexpected(code);
    if (header.position != last.value + 1 || header.term != term.value ||
        header.offset_line != log::offset_line(at) || !log::header_sound(header)) {
      return last;
    }
    if (header.kind == static_cast<uint8_t>(log::Kind::view)) return tl::unexpected(Code::not_yet);
    last = last + 1;
    at = at + log::entry_bytes(header.payload_bytes);
  }
  return tl::unexpected(Code::too_large);
}

}  // namespace

Proof prove_leading(const Context& c, Term term, uint64_t round) {
  CAISSON_INVARIANT(c.durable.superblock().promised == term,
                    "a leader proves only the term that it has promised (P19)");
  CAISSON_INVARIANT(c.state.term_at(c.state.committed()) == term,
                    "a leader serves reads only after its term-start entry has committed (P19)");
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
  bool far_behind = false;
  for_each(c.state.possible_voters() | just(c.options.self), [&](ReplicaId id) {
    const auto reached = reach(c, id, term);
    far_behind = far_behind || (!reached.has_value() && reached.error() == Code::too_large);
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
  return {unsealed(c, all, term, readable, c.state.tail().end, true), furthest, far_behind};
}

}  // namespace caisson::replication
