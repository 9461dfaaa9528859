// SPDX-License-Identifier: BSD-3-Clause
// The vocabulary of caisson: the few value types that every layer and every user shares.
// Index, count, byte offset and identity are distinct types and never convert into each other.
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <tl/expected.hpp>
#include <utility>

namespace caisson {

// A 64-bit value that only compares with its own kind.
template <class Tag>
struct Strong {
  uint64_t value = 0;
  constexpr Strong() = default;
  constexpr explicit Strong(uint64_t v) : value(v) {}
  constexpr auto operator<=>(const Strong&) const = default;
};

// Index of an entry in its log: 1, 2, 3, … without gaps. 0 means "before the first entry".
struct PositionTag {};
using Position = Strong<PositionTag>;
constexpr Position operator+(Position p, uint64_t count) { return Position{p.value + count}; }
constexpr uint64_t operator-(Position a, Position b) { return a.value - b.value; }

// Logical byte offset in a log. It grows for ever, and is a multiple of 64 where an entry begins.
// The byte lies in the ring at `value % ring_bytes`, at the same place on every replica.
struct OffsetTag {};
using Offset = Strong<OffsetTag>;
constexpr Offset operator+(Offset o, uint64_t bytes) { return Offset{o.value + bytes}; }
constexpr uint64_t operator-(Offset a, Offset b) { return a.value - b.value; }

// A leader's term. Unique by construction: term = round * 256 + replica id of the candidate.
struct TermTag {};
using Term = Strong<TermTag>;

// Number of a view, the agreed set of a log's members. An entry of the log names each view.
struct ViewTag {};
using View = Strong<ViewTag>;

// How often a process has opened a replica's region. Each start of the replica adds 1.
struct IncarnationTag {};
using Incarnation = Strong<IncarnationTag>;

// A replica's number in its cluster: 1 … 63. 0 names no replica.
struct ReplicaId {
  uint8_t value = 0;
  constexpr ReplicaId() = default;
  constexpr explicit ReplicaId(uint8_t v) : value(v) {}
  constexpr auto operator<=>(const ReplicaId&) const = default;
};
inline constexpr uint8_t kReplicaIdMax = 63;

// A set of replicas, bit i for ReplicaId{i}.
struct ReplicaSet {
  uint64_t bits = 0;
  constexpr bool has(ReplicaId id) const { return (bits >> id.value) & 1; }
  constexpr void add(ReplicaId id) { bits |= uint64_t{1} << id.value; }
  constexpr void remove(ReplicaId id) { bits &= ~(uint64_t{1} << id.value); }
  constexpr int count() const { return __builtin_popcountll(bits); }
  constexpr bool empty() const { return bits == 0; }
  // The member with the lowest id; 0 if the set is empty.
  constexpr ReplicaId lowest() const {
    return ReplicaId{static_cast<uint8_t>(empty() ? 0 : __builtin_ctzll(bits))};
  }
  constexpr bool operator==(const ReplicaSet&) const = default;
};
constexpr ReplicaSet operator|(ReplicaSet a, ReplicaSet b) { return {a.bits | b.bits}; }
constexpr ReplicaSet operator&(ReplicaSet a, ReplicaSet b) { return {a.bits & b.bits}; }
constexpr ReplicaSet operator-(ReplicaSet a, ReplicaSet b) { return {a.bits & ~b.bits}; }
constexpr ReplicaSet just(ReplicaId id) { return {uint64_t{1} << id.value}; }

// Calls f(ReplicaId) for each member, ascending.
template <class F>
void for_each(ReplicaSet set, F&& f) {
  for (uint64_t bits = set.bits; bits != 0; bits &= bits - 1) {
    f(ReplicaId{static_cast<uint8_t>(__builtin_ctzll(bits))});
  }
}

// Identity of a log: the cluster it belongs to, and its number there.
struct LogIdentity {
  std::array<uint8_t, 16> cluster{};
  uint64_t log = 0;
  auto operator<=>(const LogIdentity&) const = default;
};

// Identity of one entry as its client knows it. Client 0 is the engine itself.
struct EntryIdentity {
  uint64_t client = 0;
  uint32_t incarnation = 0;
  uint64_t sequence = 0;
  auto operator<=>(const EntryIdentity&) const = default;
};

// Appends that were acknowledged below Durability::persisted, and then lost. The range
// belongs to one incarnation of the client's stream, and includes both ends. It may also contain
// numbers of appends that were never acknowledged, and for which nothing was promised.
struct Apology {
  uint32_t incarnation = 0;
  uint64_t first_sequence = 0;
  uint64_t last_sequence = 0;
  Position noted;  // of the log's entry that notes the loss
  bool operator==(const Apology&) const = default;
};

// Fencing token: grows strictly with every entry of a log. Compare tokens of one log only.
struct Token {
  Term term;
  Position position;
  constexpr auto operator<=>(const Token&) const = default;
};

// How far an append must have got before it is acknowledged. The level changes only the time
// of the acknowledgement: an entry is committed and delivered only once a quorum has persisted it.
// An append that was acknowledged below `persisted` may still be lost. Its client then gets
// an apology.
enum class Durability : uint8_t {
  volatile_ = 0,   // the leader has given it a position
  local = 1,       // the leader has persisted the bytes
  replicated = 2,  // a quorum has received the bytes
  persisted = 3,   // a quorum has persisted the bytes (the default)
  all = 4,         // every voter has persisted the bytes
};

// The events that persisted bytes survive on this replica.
enum class Persistence : uint8_t {
  none = 0,      // nothing is claimed
  emulated = 1,  // survives the death of every process, not the loss of power
  adr = 2,       // stores flushed to the memory controller survive power loss
  eadr = 3,      // stores visible in the cache survive power loss
  disk = 4,      // stores that are written to a disk and flushed survive power loss
};

// Result codes, each with its meaning and the remedy. docs/use/api.md has the same table. The first
// group is part of normal operation and never logged; the others are errors.
enum class Code : uint8_t {
  ok = 0,  // the call has done what it says

  // Normal operation.

  // There is no room now, or earlier appends of the stream are not resolved yet. Nothing was taken.
  // Take completions, or trim the log, and repeat the call.
  again,
  // Another replica leads, or none. Go on at the replica that Log::leadership() names.
  not_leader,
  // Another leader or writer has taken over, or the claim had expired. Stop appending, or make a
  // new claim. A writer that is meant to take over again first reads the log to its end.
  fenced,
  // The log or the engine is closed, or closing. This process does not learn the outcome of open
  // appends. Open the stream again with `resume`.
  closed,
  // The leader lost its term, and the outcome of the append is open. Wait for the second
  // completion with the same tag.
  indefinite,
  // The timeout of the call passed first. The outcome of an append is then open: open the stream
  // again with `resume`. Repeat any other call.
  timed_out,
  // The entry is not in the log, and this attempt will not put it there. Append it again.
  not_appended,
  // The log has dropped the position. Begin at a later one, with a snapshot of your state.
  trimmed,
  // The position is not committed on this replica yet. Use Log::wait_for().
  not_yet,
  // Of a trim: a replica or a reader needs the entries. Trim less, or later.
  // Of an append: a standby is as far behind as it may be. Wait until it has caught up.
  // Of Log::appender(): eight apologies wait. Call Appender::take_apologies().
  held,
  // Too few voters can be reached, or the successor is not up to date. Repeat the call once
  // the replicas are back.
  no_quorum,
  // The view that the call names is not in force. Look at Log::members(), and decide again.
  wrong_view,
  // Entries that were delivered before they were committed are not in the log. Undo their
  // effects.
  revoked,

  // Refused input.

  // An argument, a message or the configuration is malformed. Correct what the message names.
  invalid,
  // A limit is exceeded. Use smaller entries or batches, or configure larger ones.
  too_large,
  // This build, machine or configuration does not offer what was asked for. Change the option that
  // the message names.
  unsupported,
  // The call would overwrite something. Open what exists, or choose another name.
  exists,
  // There is no such thing; of Log::read(): the engine wrote this entry for itself. Check the name,
  // or skip the position.
  not_found,
  // The file or the peer belongs to another cluster, log or replica. Correct the directory or the
  // `uuid`.
  wrong_cluster,
  // The format or the protocol is newer than this program. Use a newer caisson.
  wrong_version,
  // The same client has opened its stream again. Stop using this Appender.
  stale_stream,
  // An earlier append of this stream is missing in the log: it was refused, or it was acknowledged
  // below `persisted` and lost. Open the stream again, with AppenderOptions::told set to
  // Appender::acknowledged(). Appender::apologies() then lists the lost appends.
  broken_stream,
  // The client is new, or the log has forgotten it or the entry. Open the stream without
  // `resume`.
  aged_out,
  // The log holds other bytes under this client and sequence number, or under this name.
  // Append under another client, or name.
  identity_reused,
  // A right is missing, or the identity is not authorised. Grant the right that the message
  // names.
  denied,

  // Faults.

  // Another live process runs this replica. End that process first.
  busy,
  // Acknowledged bytes are gone or corrupt. Read from another replica, and see
  // docs/operate/runbook.md.
  damaged,
  // The region or both of its superblock slots are missing, or the region is an older copy of
  // itself. See docs/operate/runbook.md: a replica has lost its region.
  amnesia,
  // The device or the file system is full. Free some space. Of an append: the table of names is
  // full (LogOptions::name_entries).
  no_space,
  // The operating system reported a failure. See the message.
  io,
  // An invariant does not hold, which is a bug in caisson. Report it.
  internal,
  // The log no longer holds an entry that this reader has seen. A restore, a takeover or a
  // recovery gave the entry up, and other entries use its position. Undo the effects of the lost
  // entries, and read again from the first lost position, which that command has printed.
  set_back,
};

std::string_view name(Code code);
std::string_view name(Durability level);
std::string_view name(Persistence persistence);

// An error of a call that is not on the data path: a code to branch on, and a message for people
// that names the cause and the remedy.
struct Error {
  Code code = Code::internal;
  std::string message;
};

template <class T>
using Result = tl::expected<T, Error>;

inline tl::unexpected<Error> fail(Code code, std::string message) {
  return tl::unexpected<Error>(Error{code, std::move(message)});
}

inline constexpr size_t kCacheLineBytes = 64;
inline constexpr size_t kRequestNameBytesMax = 64;  // of a named request (AppendOptions::name)

}  // namespace caisson
