// SPDX-License-Identifier: BSD-3-Clause
// The messages between clients and nodes. They are plain values. encode() and decode_…() turn them
// into protobuf bytes and back, and refuse hostile bytes with a typed error (R42).
//
// A request carries an id of the client's choice, and every reply to it carries the same one.
// Requests are answered as they become ready, not in order. Any of them may be answered by Failed,
// which ends it. While a request arrives slowly, the node sends Done with id 0 as a sign of life.
//
// Appending, without losing or duplicating an entry (R30):
// - Send OpenLog, then OpenStream, to the leader. StreamOpened gives the incarnation, and the last
//   sequence number that the log holds of this client (0 without `resume`).
// - Send Appends without waiting for answers: consecutive sequence numbers from last_sequence + 1
//   on, many payloads to a message, and thousands outstanding. AppendResults come back as entries
//   are decided, several for one Append, or one for several runs of an Append.
// - When the connection breaks, or a result says not_leader, fenced, closed or indefinite: connect
//   to another node (the hint names it), and send OpenLog there. Then send all unacknowledged
//   entries again, oldest first, with the same client, incarnation and sequence numbers. Send no
//   OpenStream, because a new incarnation would make them other entries. Entries that had been
//   committed are answered with their original positions.
// - If appends were acknowledged below `persisted`, the new leader's log may end before them. Later
//   appends are then answered broken_stream. Send OpenStream with `resume` and the last sequence
//   that was acknowledged. The reply names the lost entries, and does so again until TakeApologies.
// - A client that was killed opens its stream with `resume`, and goes on after last_sequence.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "caisson/log.hpp"
#include "caisson/types.hpp"
#include "core/client/event_source.hpp"
#include "core/log/entry_format.hpp"
#include "core/log/ring.hpp"

namespace caisson::client::protocol {

inline constexpr uint32_t kClientProtocolVersion = 1;
inline constexpr size_t kBatchEntriesMax = 8192;  // of one Append, AppendResult or Entries
// Limit of all payloads in one Append. In Entries, each entry also counts with kEntryOverheadBytes,
// and the first entry is always sent, however large it is. Either message then fits into a frame
// (kFrameBytesMax).
inline constexpr size_t kBatchBytesMax = size_t{1} << 20;
inline constexpr size_t kEntryOverheadBytes = 72;
inline constexpr size_t kStatusBytesMax = size_t{512} << 10;
inline constexpr size_t kErrorTextBytesMax = 4096;
inline constexpr uint64_t kForever = ~uint64_t{0};  // a timeout_us

// The leader and its address. leader 0: not known. host empty: not known; the configuration has the
// address of each id.
struct LeaderHint {
  ReplicaId leader;
  Term term;
  std::string host;
  uint16_t port = 0;
  bool operator==(const LeaderHint&) const = default;
};

// ---- Requests ----------------------------------------------------------------------------------

struct OpenLog {
  std::string name;
  bool watch = false;  // answer again with each new LogDetails::condition, until cancelled
  bool operator==(const OpenLog&) const = default;
};
struct OpenStream {
  uint64_t log = 0;
  uint64_t client = 0;  // the stream's identity; not 0
  bool resume = false;  // true: numbers go on after the last one in the log; false: from 1
  // The last append that was acknowledged to this client; 0: none. If this append, or others before
  // it, are not in the log, the leader notes them as lost. StreamOpened names them until
  // TakeApologies (R13).
  uint32_t told_incarnation = 0;
  uint64_t told_sequence = 0;
  bool operator==(const OpenStream&) const = default;
};
struct TakeApologies {  // of the stream `client`: those noted at `through` or before; answered Done
  uint64_t log = 0;
  uint64_t client = 0;
  Position through;
  bool operator==(const TakeApologies&) const = default;
};
struct Append {
  uint64_t log = 0;
  uint64_t client = 0;
  uint32_t incarnation = 0;
  uint64_t first_sequence = 0;  // payload i has first_sequence + i
  Durability durability = Durability::persisted;
  uint64_t timeout_us = kForever;  // after that answered timed_out; the outcome is then open
  bool atomic = false;             // committed and delivered all or none (P10)
  // The payloads in one piece, which saves an allocation for each.
  std::vector<uint32_t> lengths{};
  std::string packed{};
  View view{};  // these two as in AppendOptions
  std::string name{};
  bool operator==(const Append&) const = default;
};
struct Read {
  uint64_t log = 0;
  Position from;                // from here on, ascending …
  Position to;                  // … through here; 0: as far as there is
  uint32_t entries_max = 1024;  // per Entries; 1 … kBatchEntriesMax
  uint64_t bytes_max =
      kBatchBytesMax / 2;   // per Entries, as kBatchBytesMax counts; 1 … kBatchBytesMax
  uint64_t timeout_us = 0;  // how long to wait for the first entry that is not there yet
  bool follow = false;      // go on until cancelled, or until `to` is reached
  bool views = false;       // send views, too
  bool progress = false;    // answer at once, and whenever `next` moves, also without entries
  // A congested reader holds the trim for so long after its last request. 0: 10 s; at most 12 s.
  uint64_t hold_ttl_us = 0;
  Token seen{};  // as SubscribeOptions::seen
  bool operator==(const Read&) const = default;
};
struct Trim {
  uint64_t log = 0;
  Position through;
  bool force = false;  // also if that destroys the state of the log's owner
  bool operator==(const Trim&) const = default;
};
struct WaitFor {  // until `position` is committed, as the answering node knows it
  uint64_t log = 0;
  Position position;
  uint64_t timeout_us = kForever;
  bool operator==(const WaitFor&) const = default;
};
struct Tail {
  uint64_t log = 0;
  uint32_t path = 0;        // a ReadPath; 0: the tail that this node knows, which may be stale
  uint64_t timeout_us = 0;  // for every path but 0
  // Asks for the last position before this time, in place of the tail. not_yet: ask again soon.
  std::optional<int64_t> wall_ns{};
  bool ends_span = false;  // if a clock has gone back: the last such position, and not the first
  bool operator==(const Tail&) const = default;
};
struct ChangeMembers {  // starts the change; the status shows when it is done
  uint64_t log = 0;
  ReplicaSet add;
  ReplicaSet learn;
  ReplicaSet remove;
  View view;  // not 0: only if this view is in force
  ReplicaSet standby;
  bool fewer_voters = false;
  bool accept_loss = false;
  bool operator==(const ChangeMembers&) const = default;
};
inline ChangeMembers request_for(const MemberChange& change) {
  return {0,           change.add,     change.learn,        change.remove,
          change.view, change.standby, change.fewer_voters, change.accept_loss};
}
struct HandOver {  // starts it; the status shows when it is done
  uint64_t log = 0;
  ReplicaId to;
  bool operator==(const HandOver&) const = default;
};
struct OrphansOf {  // the orphans that this node keeps (R15)
  uint64_t log = 0;
  uint64_t record = 0;  // 0: lists the records; otherwise: entries of this one …
  log::Cursor from;     // … from here on; all 0: from its beginning
  bool payloads = false;
  bool operator==(const OrphansOf&) const = default;
};
struct DiscardOrphans {
  uint64_t log = 0;
  uint64_t record = 0;
  bool operator==(const DiscardOrphans&) const = default;
};
struct Status {
  // A catalogue::Request, which StatusIs answers with a catalogue::Answer.
  std::string catalogue{};
  bool operator==(const Status&) const = default;
};
struct Cancel {  // ends the Read, WaitFor or Tail request of the same id
  bool operator==(const Cancel&) const = default;
};

using RequestBody =
    std::variant<OpenLog, OpenStream, Append, Read, Trim, WaitFor, Tail, Status, Cancel,
                 ChangeMembers, HandOver, TakeApologies, OrphansOf, DiscardOrphans>;
struct Request {
  uint64_t id = 0;
  RequestBody body;
  bool operator==(const Request&) const = default;
};

// ---- Replies -----------------------------------------------------------------------------------

struct LogDetails {
  uint64_t batch_bytes_max = 0;  // ring bytes of an atomic Append
  Marks marks;
  Members members;
  std::vector<StandbyLag> standbys;
  std::vector<LeaderHint> nodes;  // the id and address of every node
  engine::LogCondition condition;
  bool operator==(const LogDetails&) const = default;
};
struct LogOpened {
  uint64_t log = 0;  // names the log in later messages
  uint64_t entry_bytes_max = 0;
  uint32_t outstanding_max = 0;
  ReplicaId leader;
  Term term;
  Position committed;
  Position trimmed;
  LogDetails details{};
  bool operator==(const LogOpened&) const = default;
};
struct StreamOpened {
  uint64_t log = 0;
  uint64_t client = 0;
  uint32_t incarnation = 0;
  uint64_t last_sequence = 0;
  std::vector<Apology> apologies;  // that wait to be taken, oldest first
  bool operator==(const StreamOpened&) const = default;
};
struct AppendOutcome {
  uint64_t sequence = 0;
  Code code = Code::ok;  // as Completion::code of the public API, or not_leader, again
  Position position;     // where code is ok
  Term term;
  bool operator==(const AppendOutcome&) const = default;
};
struct AppendResult {
  uint64_t log = 0;
  uint64_t client = 0;
  uint32_t incarnation = 0;
  std::vector<AppendOutcome> outcomes;  // of any of the request's entries, each once, in any order
  LeaderHint hint;
  std::string message{};  // about the first refusal, if its code does not say everything
  bool operator==(const AppendResult&) const = default;
};
struct ReadEntry {
  Position position;
  Term term;
  log::Kind kind = log::Kind::data;
  EntryIdentity identity;
  std::string payload;
  bool operator==(const ReadEntry&) const = default;
};
struct Entries {
  uint64_t log = 0;
  std::vector<ReadEntry> entries;  // ascending; entries that caisson writes for itself are left out
  Position next;                   // a Read from here goes on
  Position committed;
  bool last = false;   // nothing more follows under this id
  Term passed_term{};  // of the entry before `next`; 0: not known
  // The Read::seen of a Read that goes on after this reply. `before`: that of the Read itself.
  Token seen(Token before) const {
    if (passed_term != Term{}) return {passed_term, Position{next.value - 1}};
    return entries.empty() ? before : Token{entries.back().term, entries.back().position};
  }
  bool operator==(const Entries&) const = default;
};
struct Trimmed {
  uint64_t log = 0;
  Code code = Code::ok;  // ok · held · not_leader …
  ReplicaId holder;  // if held: the replica that still needs entries (0: a reader at the leader)
  Position trimmed;
  std::string reader{};  // these two as in TrimHolder
  uint64_t expires_in_ns = 0;
  Position trimmable{};  // only in the answer to a Trim through 0
  bool operator==(const Trimmed&) const = default;
};
struct Waited {
  uint64_t log = 0;
  Code code = Code::ok;  // ok · timed_out
  Position committed;
  // The committed entry that lies nearest to the position that was waited for. Term 0: it is not
  // known. Position 0: it lies at that very position.
  Term term{};
  Position position{};
  bool operator==(const Waited&) const = default;
};
struct TailIs {
  uint64_t log = 0;
  Position position;
  Term term;
  bool linearizable = false;  // false: as this node knows it, possibly stale
  bool operator==(const TailIs&) const = default;
};
struct StatusIs {
  std::string json;  // one object
  bool operator==(const StatusIs&) const = default;
};
struct Done {  // to ChangeMembers, HandOver, TakeApologies and DiscardOrphans
  uint64_t log = 0;
  Code code = Code::ok;
  bool settled = false;  // after ChangeMembers: the change is complete
  bool operator==(const Done&) const = default;
};
struct OrphanRecords {
  uint64_t log = 0;
  Orphans all;  // the records without their entries
  bool operator==(const OrphanRecords&) const = default;
};
struct OrphanEntries {
  uint64_t log = 0;
  uint64_t record = 0;
  std::vector<OrphanEntry> entries;
  log::Cursor next;  // go on here
  bool last = false;
  bool damaged = false;  // the bytes that follow cannot be read any more
  bool operator==(const OrphanEntries&) const = default;
};
struct Failed {
  Code code = Code::internal;
  std::string message;
  LeaderHint hint;  // where code is not_leader
  bool operator==(const Failed&) const = default;
};

using ReplyBody = std::variant<LogOpened, StreamOpened, AppendResult, Entries, Trimmed, Waited,
                               TailIs, StatusIs, Failed, Done, OrphanRecords, OrphanEntries>;
struct Reply {
  uint64_t id = 0;
  ReplyBody body;
  bool operator==(const Reply&) const = default;
};

// ---- Bytes -------------------------------------------------------------------------------------

std::string encode(const Request& request);
std::string encode(const Reply& reply);

// invalid: no such message, or a field out of its range · wrong_version: a newer protocol ·
// too_large.
Result<Request> decode_request(std::span<const std::byte> bytes);
Result<Reply> decode_reply(std::span<const std::byte> bytes);

}  // namespace caisson::client::protocol
