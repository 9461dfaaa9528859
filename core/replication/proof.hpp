// SPDX-License-Identifier: BSD-3-Clause
// Proofs that a term was not over when the proof began, by one-sided reads of the other replicas
// (P19). docs/internals/protocol.md explains why they hold.
#pragma once

#include "caisson/types.hpp"
#include "core/replication/context.hpp"
#include "core/replication/follower.hpp"

namespace caisson::replication {

// ok: everything that was committed anywhere before the call lies at or below `position` ·
// not_leader: a replica has promised a newer term · no_quorum: too few promises count.
struct Proof {
  Code code = Code::no_quorum;
  Position position;
  bool far_behind = false;  // a ring has not counted, because it is too far ahead of this follower
};

// For the leader of `term`, whose term-start entry is committed. With a `round` of
// Endpoint::ask_standings(), the proof began when that round did.
Proof prove_leading(const Context& context, Term term, uint64_t round);

// For a follower of the present leader. `position` may not be committed yet, here or anywhere.
Proof prove_following(const Context& context, const Follower& follower);

}  // namespace caisson::replication
