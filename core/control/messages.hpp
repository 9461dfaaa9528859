// SPDX-License-Identifier: BSD-3-Clause
// The messages that replicas of one log exchange over the control plane. Plain values;
// core/control/wire.hpp turns them into protobuf bytes and back, and rejects hostile ones with a
// typed error (R42).
#pragma once

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "caisson/types.hpp"
#include "core/log/format_level.hpp"
#include "core/log/log_state.hpp"
#include "core/log/remembered.hpp"
#include "core/log/retention_limits.hpp"
#include "transport/fabric.hpp"

namespace caisson::control {

// "Do you, too, consider the leader of `term` dead?" Changes nothing (P21).
struct PreSeal {
  Term term;               // of the leader under suspicion; 0 if none is known
  ReplicaId leader;        // 0 if none is known
  uint64_t nonce = 0;      // pairs the reply with the question
  View view;               // in force at the sender
  log::Formats formats{};  // of the sender (P28)
};
struct PreSealReply {
  uint64_t nonce = 0;
  bool stale = false;     // true: the replier agrees, and knows no live leader either
  Term promised;          // the highest term the replier has promised
  bool founding = false;  // the replier's log has had no leader yet
  log::Formats formats{};
};

// Committed entries that one replica holds and the log of another lacks. through 0: none.
struct Contradiction {
  Position from;
  Position through;
  bool operator==(const Contradiction&) const = default;
};

// Requests a vote for `term`, and ends the old leader's right to write (P1-P4). Before a replica
// agrees, it has persisted its promise, ended all grants, made its ring persistent, and scanned it.
struct Seal {
  Term term;
  uint64_t nonce = 0;  // a retry of the same candidate carries the same one (P3)
  View view;           // the candidate's last view
  // The term of the candidate's last entry; 0: not sent. If the receiver's log ends in the same
  // term, one of the two logs is a prefix of the other.
  Term last;
  log::Remembered remembered{};   // what the sender knows of the receiver's region (P27)
  Contradiction contradiction{};  // what the receiver holds and the sender's log lacks
  log::Formats formats{};         // the receiver saves this level with its promise
};

// A term's first position; a list of them names every (term, position) of a log (P14).
struct Epoch {
  Term term;
  Position first;
  bool operator==(const Epoch&) const = default;
};
inline constexpr size_t kEpochsMax = 4096;

struct SealReply {
  Term term;  // of the Seal answered
  uint64_t nonce = 0;
  Code code =
      Code::internal;  // ok · fenced: a higher term is promised · damaged: sealed, no vote (P16)
  Term promised;
  uint64_t answer = 0;  // names this reply; grants are requested and given only under it (P23)
  Incarnation incarnation;
  Persistence persistence = Persistence::none;
  log::Cursor tail;           // last batch end of what it holds (P10)
  log::Cursor trim;           // the first entry it holds follows this cursor
  Position committed;         // what it knows to be committed
  uint64_t birth = 0;         // of the region that answers; see log::Membership
  uint64_t region_id = 0;     // its id, even if no view names it yet
  log::ViewRun view;          // in force at `tail` (P18)
  std::vector<Epoch> epochs;  // of trim+1 … tail, ascending
  // A grant for the ring after `tail`, given at once if both logs end in the same term, as if it
  // had been requested under `answer` with that divergence. The leader cannot use it if its log
  // turns out to diverge from this one earlier.
  std::optional<transport::Grant> grant;
  log::Remembered remembered{};  // what the sender knows of the receiver's region (P27)
  bool archives = false;         // the sender has an archive (R53)
  log::RetentionLimits retention{};
  log::Formats formats{};
  bool without_application = false;  // as in a Hello
};

// The leader asks for the right to write after `divergence`, the last entry that both logs have in
// common. It found this entry from the seal reply named `answer`. If the replica has sent a later
// reply since, or has granted under this one, the request is stale and changes nothing. Otherwise
// it could cut off entries that were counted since (P23).
struct GrantRequest {
  Term term;
  uint64_t nonce = 0;
  uint64_t answer = 0;
  log::Cursor divergence;
};
struct GrantReply {
  Term term;
  uint64_t nonce = 0;
  uint64_t answer = 0;
  // ok · again: `answer` is out of date, so seal this replica again · no_space: the salvage area is
  // full · invalid, damaged: the histories contradict each other
  Code code = Code::internal;
  uint64_t birth = 0;      // of the region that answers
  transport::Grant grant;  // valid where code == ok
};

// Sent by a replica that has no leader, or has just started: "I run; include me in your term".
struct Hello {
  Term promised;
  Incarnation incarnation;
  uint64_t birth = 0;
  uint64_t region_id = 0;  // as in a SealReply
  log::Formats formats{};
  // The sender lacks an archive, or a StateHook. Release 0.2.0 says neither.
  bool without_archive = false;
  bool without_application = false;
  View standby_in{};  // not 0: the last view that the sender knows, which names it as a standby
};

// The leader has trimmed entries that the receiver needs next: "start over after `base`, where
// `view` is in force" (R26). The request is stale under the same conditions as a GrantRequest. The
// answer is a new SealReply. There is none as long as the application has not installed a state
// that covers `base`.
struct Rebase {
  Term term;
  uint64_t nonce = 0;
  uint64_t answer = 0;
  log::Cursor base;
  log::ViewRun view;
  std::optional<Position>
      history_trimmed{};  // the user's trim point, if the log has archives (R53)
};

// The leader hands over: "lead now, above `term`; I have stopped taking appends". The successor
// asks no other replica first, because the leader itself wants this (P21).
struct Succeed {
  Term term;
};

// A leader or candidate met this higher promise; sent so that it can stop early.
// If all fields are 0, the sender asks for a `Hello`.
struct Fenced {
  Term promised;
  uint64_t holder = 0;  // not 0: the region that has the receiver's place (P17)
  View went_on_in{};    // not 0: the sender has given up the voters of all earlier views
  View removed_in{};    // not 0: a committed view in which the receiver is no standby any more
};

// "Up to where do I have to read, to miss nothing that was acknowledged before I asked?" (R31).
struct ReadRequest {
  uint64_t nonce = 0;  // ascending for each asker; names the question
  // true: the leader appends an entry, and answers once it is committed. false: the leader proves
  // that it still leads (P19).
  bool through_log = false;
};
struct ReadReply {
  uint64_t nonce = 0;
  Code code = Code::internal;  // ok · not_leader · no_quorum: the proof failed · again: no room
  Position position;           // where code == ok
};

// "Through which position may the user trim?" The leader asks replicas with an archive, whose cells
// say only what may leave their rings (R53).
struct Holds {
  Term term;
  uint64_t nonce = 0;
  std::optional<Position> free{};  // set in the answer
  // A follower also says these unasked, with the nonce 0, as long as one is true (R70).
  bool stalled = false;  // its archive or its application takes no entries
  bool lacking = false;  // its archive lacks old ones
};

// A leader tells the other voters that a far standby has persisted the committed entries through
// `position`. The next leader can then take appends before it has reached that standby (R56).
struct StandbyHolds {
  ReplicaId standby;
  uint64_t birth = 0;  // of its region
  Position position;
  Offset end;
};

using Message =
    std::variant<PreSeal, PreSealReply, Seal, SealReply, GrantRequest, GrantReply, Hello, Fenced,
                 Rebase, Succeed, ReadRequest, ReadReply, Holds, StandbyHolds>;

// True for the messages that tell the formats of their sender.
template <class M>
concept TellsFormats = requires(M message) {
  message.formats;
};

// Sends a replica's messages. Sending may fail silently, because every exchange is repeated after
// some time.
class Outbox {
 public:
  virtual ~Outbox() = default;
  virtual void send(ReplicaId to, const Message& message) = 0;
};

}  // namespace caisson::control
