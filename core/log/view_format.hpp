// SPDX-License-Identifier: BSD-3-Clause
// The members of a log from a position on (R24), and the payload of the entry that names them.
// Explained in docs/internals/format.md; how views follow one another in
// docs/internals/protocol.md.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/log_owner.hpp"
#include "caisson/members.hpp"
#include "caisson/types.hpp"
#include "core/log/quorum.hpp"

namespace caisson::log {

// A view. A place in it belongs to one region: `births` has the region ids, and answers of another
// region do not count for that place (P17, R43). 0: a founder whose region id no view has named
// yet; see docs/internals/protocol.md, "Founding a log".
struct Membership {
  View view;
  ReplicaSet voters;
  ReplicaSet outgoing;  // not empty in a joint view: the voters of the view before, who must agree
  ReplicaSet learners;  // receive the log without a vote; a leaving voter still votes
  ReplicaSet joining;   // learners that become voters once they have caught up …
  ReplicaSet leaving;   // … and the voters that leave with that change
  QuorumSystem quorum;  // of the voters, and of the outgoing ones
  std::array<uint64_t, kReplicaIdMax + 1> births{};
  ReplicaSet standbys;             // learners whose lag is bounded (R14) …
  StandbyBounds standby_bounds{};  // … by these; all 0 without standbys
  // Learners and joining replicas that have lost their vote because they were absent. Any leader
  // gives it back (R62).
  ReplicaSet away{};
  // These two are set only from format level 3 on.
  LogOwner owner = LogOwner::undeclared;
  uint8_t voters_meant = 0;  // 0: as many as there are; see meant_voters()

  // The voters that the log has once the change is complete, and the absent ones have returned.
  ReplicaSet future_voters() const { return ((voters | joining) - leaving) | away; }
  // A sound voter leaves only if so many are left, and the health is amber with fewer.
  uint8_t meant_voters() const {
    return voters_meant != 0 ? voters_meant : static_cast<uint8_t>((voters | away).count());
  }
  ReplicaSet electors() const { return voters | outgoing; }
  ReplicaSet members() const { return voters | outgoing | learners | joining; }
  bool joint() const { return !outgoing.empty(); }
  bool settled() const { return !joint() && joining.empty() && leaving.empty(); }
  // True if `set` has a commit quorum of the voters and, in a joint view, of the outgoing ones.
  bool commits(ReplicaSet set) const {
    return quorum.commits(voters, set) && (!joint() || quorum.commits(outgoing, set));
  }
  bool elects(ReplicaSet set) const {
    return quorum.elects(voters, set) && (!joint() || quorum.elects(outgoing, set));
  }
  // True if the replicas of `set` alone can elect a leader and commit entries (P21).
  bool suffices(ReplicaSet set) const { return commits(set) && elects(set); }
  // True if every set that elects, or that commits, contains a replica of `set`. In a joint view
  // this must hold for the voters and for the outgoing ones separately. One part would be enough
  // for the joint view itself, but the next view has only the voters.
  bool meets_elections(ReplicaSet set) const {
    return quorum.meets_elections(voters, set) &&
           (!joint() || quorum.meets_elections(outgoing, set));
  }
  bool meets_commits(ReplicaSet set) const {
    return quorum.meets_commits(voters, set) && (!joint() || quorum.meets_commits(outgoing, set));
  }
  // True if a voter's place does not belong to a region yet.
  bool open() const {
    bool open = false;
    for_each(electors(), [&](ReplicaId id) { open = open || births[id.value] == 0; });
    return open;
  }
  // False if the quorum systems differ, so that both cannot be of one log. A replica that was never
  // admitted has no quorum system, and fits every log.
  bool alike(const Membership& other) const {
    return voters.empty() || other.voters.empty() || quorum == other.quorum;
  }
  bool operator==(const Membership&) const = default;
};

// True if a region has the place for which a view names the region id `named`. `birth` is the id
// under which the region was admitted, 0 for a founder that no view has named yet. `region_id` is
// its id in any case, or 0 if its node does not send it.
constexpr bool speaks_for(uint64_t named, uint64_t birth, uint64_t region_id) {
  return named == birth || (named != 0 && named == region_id);
}

// A view and the position of the entry that named it; it is in force from there on.
struct ViewRun {
  Position first;
  Membership membership;
  bool operator==(const ViewRun&) const = default;
};

// True if the sets fit together: there is a voter, no learner votes unless it is leaving, only
// voters leave, and only learners are standbys.
bool consistent(const Membership& membership);

struct ViewPayloadHeader {
  uint32_t view;
  uint16_t members;  // that many ViewPayloadMember follow, ascending by replica
  uint8_t commit;    // QuorumSystem::commit
  uint8_t reserved;
};
static_assert(sizeof(ViewPayloadHeader) == 8);

inline constexpr uint8_t kRoleVoter = 1;
inline constexpr uint8_t kRoleOutgoing = 2;
inline constexpr uint8_t kRoleLearner = 4;
inline constexpr uint8_t kRoleJoining = 8;
inline constexpr uint8_t kRoleLeaving = 16;
inline constexpr uint8_t kRoleStandby = 32;

// No role, because the releases 0.1.0 and 0.1.1 refuse a view with a role that they do not know.
inline constexpr uint16_t kMarkAway = 1;

struct ViewPayloadMember {
  uint8_t replica;
  uint8_t roles;
  uint16_t marks;  // kMarkAway; a reader ignores marks that it does not know
  // These two are facts of the log, and stand only in the first member. Clients and mirrors of
  // release 0.2.0 decode views, too, and read over these bytes.
  uint8_t owner;  // a LogOwner
  uint8_t voters_meant;
  uint16_t reserved;
  uint64_t birth;
};
static_assert(sizeof(ViewPayloadMember) == 16);
// After the members, in a view with standbys: a StandbyBounds.
static_assert(sizeof(StandbyBounds) == 24);

std::vector<std::byte> encode_view(const Membership& membership);
// Empty: this is no view's payload, or it contradicts itself.
std::optional<Membership> decode_view(std::span<const std::byte> payload);

// Converts a view for the API.
Members members_of(const Membership& membership, Position position, bool committed);

}  // namespace caisson::log
