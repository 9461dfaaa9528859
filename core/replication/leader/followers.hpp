// SPDX-License-Identifier: BSD-3-Clause
// The followers, as the leader of one term knows them.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include "base/invariant.hpp"
#include "core/control/messages.hpp"
#include "core/replication/context.hpp"
#include "core/replication/leader/milestones.hpp"

namespace caisson::replication {

enum class FollowerPhase : uint8_t {
  unsealed,  // a Seal is repeated until the replica replies
  granting,  // its history is known, and a grant is requested
  attached,  // this leader writes to it
  lost,      // it cannot follow this log now; see Attacher::on_seal_reply()
};

// The offsets of an attached follower are in this order:
//
//   divergence.end <= persisted <= placed <= posted <= Writer::fanned_end()
//
// All begin at the divergence point, and only rise until the follower is unsealed. That sets
// `persisted` and `placed` to 0. The follower itself publishes `validated_end` and `head`, so no
// order is assumed of these two.
struct FollowerState {
  FollowerPhase phase = FollowerPhase::unsealed;
  Incarnation incarnation;
  uint64_t birth = 0;      // of the region that replied last
  uint64_t region_id = 0;  // of that region, even if no view names it yet
  uint64_t answer = 0;     // names the seal reply from which `divergence` was found
  log::Cursor divergence;
  Offset posted;         // handed to the fabric
  log::Cursor verified;  // during a catch-up: the own copy is verified up to here
  Offset placed;
  Offset persisted;      // 0 unless attached, so that old copies do not count
  Milestone held;        // what it had when last attached or lost; see Followers::held_by()
  Offset validated_end;  // as it last published in this term
  Offset head;
  // Where the follower's poller stores the bytes, they count only below this offset, up to which it
  // has validated them under this grant (P12). `validated_end` may be of a log from before the
  // grant.
  Offset valid_end{UINT64_MAX};
  uint64_t retry_ns = 0;      // when to send the pending control message again
  Offset looked_end;          // validated_end at the last look
  uint64_t moved_ns = 0;      // when validated_end last moved, or had reached `persisted`
  Offset caught_from;         // where the last catch-up began
  bool told_commit = false;   // it was sent the latest commit cell
  bool needs_repair = false;  // needs an entry that is corrupt here and not yet repaired
  bool kept_up = false;       // was in step at least once since it was attached
  Code refused = Code::ok;    // why the last attempt to attach it failed
  bool slow = false;
  uint64_t pace_ns = 0;           // when its pace last agreed with `slow`
  uint64_t blocked_ns = 0;        // how long appends waited for it since it became slow
  uint64_t based_until_ns = 0;    // until then, trims wait until it has its new base
  uint64_t stalled_until_ns = 0;  // until then, its word counts that its archive takes nothing
  uint64_t lacking_until_ns = 0;  // and that it lacks old entries
  uint32_t reads_level = 0;  // the highest format level that its program reads, as it replied last
  control::Contradiction contradiction;  // it holds committed entries that this log lacks

  // The part of `placed` or `persisted` that counts as a copy.
  Offset counted(Offset mark) const { return std::min(mark, valid_end); }

  void expect_offsets_in_order() const {
    CAISSON_INVARIANT(divergence.end <= persisted,
                      "a follower's copy counts from the divergence point on (P9)");
    CAISSON_INVARIANT(persisted <= placed, "bytes are placed before they are persisted");
    CAISSON_INVARIANT(placed <= posted, "bytes are posted before they are placed");
  }
};

class Followers {
 public:
  Followers(Context& context, Term term, const Milestones& milestones, uint64_t now_ns);

  FollowerState& operator[](ReplicaId id) { return states_[id.value]; }
  const FollowerState& operator[](ReplicaId id) const { return states_[id.value]; }

  // The other members, and those that have departed.
  ReplicaSet all() const { return all_; }
  // They were removed, and stay attached until they know it.
  ReplicaSet departed() const { return departed_; }
  // They get every entry when it is written. The other attached ones are being caught up.
  ReplicaSet in_step() const { return in_step_; }
  void put_in_step(ReplicaId id) {
    CAISSON_INVARIANT(attached(id), "only a follower that has given a grant gets entries (P4)");
    in_step_.add(id);
  }
  void take_out_of_step(ReplicaId id) { in_step_.remove(id); }
  // The replicas at another site that have no vote. They get only committed entries, so that a
  // later leader has nothing to remove from such a standby, and may take appends before it has
  // reached it.
  ReplicaSet trailing() const { return trailing_; }
  bool attached(ReplicaId id) const { return (*this)[id].phase == FollowerPhase::attached; }
  ReplicaSet attached() const;  // this replica included

  // Each follower of `set` has persisted the log up to `end`.
  bool hold(ReplicaSet set, Offset end) const {
    bool held = true;
    for_each(set - just(c_.options.self),
             [&](ReplicaId id) { held = held && (*this)[id].persisted >= end; });
    return held;
  }
  // The last batch end that a standby has for certain.
  Milestone held_by(ReplicaId id) const;
  // Up to here, the ring of this follower takes entries.
  Offset room_of(ReplicaId id) const;
  // Takes over what the follower has published. Returns the term under which it did.
  Term read_cell(ReplicaId id);
  // Raises `valid_end`. Call it only after a completion of the present grant. True if it has risen.
  bool read_valid_end(ReplicaId id);

  // Stops writing to the follower and counting its copies. It is sealed again at `retry_ns`.
  void unseal(ReplicaId id, uint64_t retry_ns);
  void detach_all();
  // The view in force has changed.
  void follow_view();
  // `told`: the commit mark that followers were told.
  void release_departed(Position told, uint64_t now_ns);

  // When the leader last looked at every follower; 0: never.
  uint64_t looked_ns() const { return looked_ns_; }
  void note_look(uint64_t now_ns) { looked_ns_ = now_ns; }

 private:
  Context& c_;
  const Term term_;
  const Milestones& milestones_;
  ReplicaSet all_;
  ReplicaSet in_step_;
  ReplicaSet trailing_;
  ReplicaSet departed_;
  uint64_t departed_ns_ = 0;  // when they were removed
  uint64_t looked_ns_ = 0;
  std::array<FollowerState, kReplicaIdMax + 1> states_{};
};

}  // namespace caisson::replication
