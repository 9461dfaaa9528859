// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader/copier.hpp"

#include <algorithm>

#include "base/invariant.hpp"

namespace caisson::replication {

namespace {

// The most that is copied at once after a pause, and the smallest piece that is copied while more
// is missing. An append that waits for such a write is hardly delayed.
constexpr uint64_t kBurstBytes = uint64_t{256} * 1024;
constexpr uint64_t kPieceBytesMin = uint64_t{16} * 1024;

}  // namespace

Copier::Copier(Context& context, Followers& followers, const CommitCounter& counter, RingRoom& room,
               const Writer& writer, Mender& mender, uint64_t now_ns)
    : c_(context),
      followers_(followers),
      counter_(counter),
      room_(room),
      writer_(writer),
      mender_(mender),
      allowed_ns_(now_ns),
      allowed_end_(writer.fanned_end()) {}

// The replica usually lacks little, and this leader may be waiting for its quorum, so the catch-up
// begins at once.
void Copier::begin(ReplicaId id, uint64_t now_ns) {
  FollowerState& peer = followers_[id];
  peer.verified = peer.divergence;
  peer.caught_from = peer.posted;
  raise_allowance(now_ns);
  allowance_bytes_ = std::max(allowance_bytes_, kBurstBytes);
  copy(id, now_ns);
}

// The follower already got all bytes up to the last batch that was handed to the fabric, so
// verifying begins after that batch.
void Copier::take_out_of_step(ReplicaId id) {
  CAISSON_INVARIANT(followers_.in_step().has(id),
                    "a follower that is being caught up keeps its verified cursor (P12)");
  FollowerState& peer = followers_[id];
  followers_.take_out_of_step(id);
  if (c_.options.far.has(id)) keep_up(id);
  // Before the first commit, a trailing follower has got nothing since it was last verified.
  if (!followers_.trailing().has(id)) {
    peer.verified = counter_.last_handed();
  } else if (counter_.serving()) {
    peer.verified = counter_.committed();
  }
  peer.caught_from = peer.posted;
  room_.forget();
}

// The fabric toward another site sends from the own ring, and only what complete_through() names.
void Copier::keep_up(ReplicaId far) {
  const Offset end =
      followers_.trailing().has(far) ? counter_.committed().end : counter_.handed_end();
  Offset& posted = followers_[far].posted;
  if (posted < end) c_.endpoint.complete_through(just(far), false, posted = end);
}

uint32_t Copier::poll(uint64_t now_ns) {
  for_each(followers_.in_step() & c_.options.far, [&](ReplicaId id) { keep_up(id); });
  const ReplicaSet behind = followers_.all() - followers_.in_step();
  if (behind.empty()) [[likely]]
    return 0;
  raise_allowance(now_ns);
  uint32_t work = 0;
  for_each(behind, [&](ReplicaId id) {
    if (followers_.attached(id)) work += copy(id, now_ns);
  });
  return work;
}

uint64_t Copier::due_ns() const {
  if (allowance_bytes_ >= kPieceBytesMin || followers_.in_step() == followers_.all())
    return UINT64_MAX;
  return allowed_ns_ + kBurstBytes * 1'000'000'000 / c_.options.catch_up_bytes_per_s;
}

// Appends and catching up share the poller and its way to memory. So old entries are copied at a
// limited rate, in pieces. Two bytes may always be copied for each appended one, because the
// replicas would otherwise never catch up under load.
void Copier::raise_allowance(uint64_t now_ns) {
  const uint64_t rate = c_.options.catch_up_bytes_per_s;
  constexpr uint64_t kLongest_ns = 10'000'000;
  if (now_ns - allowed_ns_ > kLongest_ns) allowed_ns_ = now_ns - std::min(now_ns, kLongest_ns);
  const uint64_t earned = rate * (now_ns - allowed_ns_) / 1'000'000'000;
  // Advance only by the time for which bytes were allowed. At a slow rate, the rest would otherwise
  // be rounded away each time.
  allowed_ns_ += std::min(now_ns - allowed_ns_, earned * 1'000'000'000 / rate);
  const uint64_t appended = writer_.fanned_end() - allowed_end_;
  allowed_end_ = writer_.fanned_end();
  allowance_bytes_ = std::min(allowance_bytes_ + earned, kBurstBytes) + 2 * appended;
}

bool Copier::repair(const log::Cursor& at, uint64_t now_ns) {
  if (now_ns < repair_ns_) return false;
  corrupt_position_ = at.position + 1;
  repair_ns_ = now_ns + c_.options.retry_ns;
  corrupt_ = !mender_.mend(at, counter_.own_readable());
  return !corrupt_;
}

// Verifies our own copy before it is written to the replica, and repairs it if needed. A corrupt
// copy would be counted there, although no replica could read it (P12). Returns where the good
// bytes end, at `end` or before.
Offset Copier::verify(FollowerState& peer, Offset end, uint64_t now_ns) {
  while (peer.verified.end < end) {
    const log::Step next = log::step(c_.state.ring(), peer.verified, counter_.own_readable());
    if (next.reason == log::Break::none) {
      peer.verified = next.next;
    } else if (!repair(peer.verified, now_ns)) {
      return std::max(peer.verified.end, peer.posted);  // the fault may lie in bytes that have left
    }
  }
  return end;
}

// A follower that has missed a trim keeps room for a term of its own. If this leader failed before
// the follower has trimmed, it could otherwise neither lead nor be led by another such follower.
// No trim has waited for a learner, which may need all its room to learn that it can trim.
Offset Copier::room_for_copies(ReplicaId id) const {
  const Offset head = followers_[id].head;
  const bool may_lead = (c_.state.possible_voters() | c_.membership().standbys).has(id);
  const bool missed_a_trim = head < c_.state.trim_cursor().end;
  const uint64_t spare_bytes = may_lead && missed_a_trim ? kTermStartsBytes / 2 : 0;
  return std::min(followers_.room_of(id), head + (c_.state.ring().bytes() - spare_bytes));
}

uint32_t Copier::copy(ReplicaId id, uint64_t now_ns) {
  CAISSON_INVARIANT(
      followers_.attached(id) && !followers_.in_step().has(id),
      "a follower gets either copies or new entries, so that its ring has no hole (P9)");
  FollowerState& peer = followers_[id];
  // Trims do not wait for a replica without a vote, so the entries that it lacks may be gone.
  if (peer.posted < c_.state.trim_cursor().end) {
    followers_.unseal(id, 0);
    return 1;
  }
  const bool trails = followers_.trailing().has(id);
  const Offset last = trails ? counter_.committed().end : writer_.fanned_end();
  const Offset until = std::min({counter_.own_readable(), room_for_copies(id), last});
  const uint64_t wanted = until > peer.posted ? until - peer.posted : 0;
  uint64_t bytes = std::min(wanted, allowance_bytes_) / kCacheLineBytes * kCacheLineBytes;
  if (bytes < std::min(wanted, kPieceBytesMin)) bytes = 0;
  if (bytes > 0) {
    allowance_bytes_ -= bytes;
    bytes = verify(peer, peer.posted + bytes, now_ns) - peer.posted;
    peer.needs_repair = bytes == 0;
  }
  if (bytes > 0) {
    CAISSON_INVARIANT(bytes <= wanted, "a copy takes only free room of a follower's ring");
    CAISSON_INVARIANT(peer.posted + bytes <= peer.verified.end,
                      "only verified bytes are copied (P12)");
    c_.endpoint.write(id, peer.posted, bytes);
    peer.posted = peer.posted + bytes;
    c_.endpoint.complete_through(just(id), false, peer.posted);
    peer.expect_offsets_in_order();
  }
  const bool has_room = !trails || writer_.fanned_end() <= followers_.room_of(id);
  if (peer.posted >= last && has_room && !writer_.has_staged()) {
    followers_.put_in_step(id);
    room_.forget();  // this follower limits appends, too, from now on
  }
  return bytes > 0 ? 1 : 0;
}

}  // namespace caisson::replication
