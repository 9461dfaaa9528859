// SPDX-License-Identifier: BSD-3-Clause
// The fabric of one log replica: it carries the replica's bytes into the rings of its peers, and
// lets peers write to the replica's own ring, or stops them (R37). One Endpoint per log replica;
// core code sees nothing else.
//
// Bytes pass these stages, in this order. Posted: this replica has handed them to the fabric.
// Placed: the target's memory holds them. Persisted: they survive what the target's Persistence
// promises.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "caisson/types.hpp"

namespace caisson::transport {

using caisson::ReplicaSet;

// The right to write a target's ring, as the target gives it to one writer. Opaque to the core, and
// carried by the control plane.
struct Grant {
  Term term;
  uint64_t generation = 0;      // counts the grants of this target's region; never reused
  std::vector<std::byte> blob;  // fabric private: keys, slot maps, queue pair numbers
};

// The values that a target publishes for one-sided reading. A reader believes them only if term and
// incarnation are the ones that it expects, because older values may still be there (P11).
struct TargetCell {
  Term term;
  Incarnation incarnation;
  Position validated;    // the target's chain holds up to this entry
  Offset validated_end;  // the offset at which that entry ends
  Position applied;      // durably applied or checkpointed by the application (R8)
  Offset head;           // everything below is trimmed, and that is persisted (P13)
  Position trimmed;
  uint64_t fault = 0;  // non-zero: the target is damaged, and has no vote (P16)
};

// The commit cell: a line with a checksum, by which the leader tells its commit mark when no entry
// carries the mark (P11).
struct CommitCell {
  Term term;
  Position committed;
  uint32_t chain = 0;  // chain value of the entry at `committed`
  Position trim_to;    // the leader asks its followers to trim through here
};

// The promise and the cursors in a replica's own region, as they are when they are read. A
// linearizable read proves by them that no newer leader was elected (P19). `birth` shows whether
// that region was recreated under the same name.
struct Standing {
  Term promised;       // 0: cannot be read, or nothing is promised; proves nothing
  uint64_t birth = 0;  // as given to publish_promise()
  Offset head;         // below this offset, the ring may have been overwritten
  Position validated;  // the ring held every entry up to this one
  uint64_t fault = 0;  // as in TargetCell
};

// Heartbeat of a node's poller as its peers see it. The data-plane poller itself advances
// `counter`, so that the heartbeat stops when the poller does (R27). `dead` means that the poller's
// thread has ended: the kernel has reported it, or the node has ended in order.
struct Beat {
  uint64_t counter = 0;
  bool dead = false;
  bool known = false;  // false: the peer's cell cannot be reached
  // An open connection carries the beats, so the end of a control link is no hint of a death.
  bool connected = false;
  // The peer has lately got small frames, but no full-sized probe.
  bool loses_full_frames = false;
};

struct Completion {
  ReplicaId target;
  // ok, or fenced: this grant has ended, or the memory behind it is lost; nothing further is
  // counted
  Code code = Code::ok;
  Offset placed_through;     // every byte posted below this is in the target's memory …
  Offset persisted_through;  // … and persisted there (P9: a prefix, never a range with holes)
};

// The other nodes that a fabric has to reach.
struct Reach {
  ReplicaSet peers;
  ReplicaSet far{};                                             // those at other sites
  std::array<uint64_t, kReplicaIdMax + 1> far_round_trip_ns{};  // 0 for a near peer

  Reach near_part() const { return {peers - far}; }
  Reach far_part() const { return {far, far, far_round_trip_ns}; }
};

// The interface of fabric objects (endpoints, heartbeats) that must exchange connection data with
// their counterpart on a peer before they can connect. The engine carries the data without
// interpreting them. A fabric that needs no such data does not override these functions.
class Introducible {
 public:
  virtual ~Introducible() = default;
  // Returns the data for the counterpart on `peer`, whose meet() gets them; empty: nothing for now.
  // The engine calls this again and again, at least every few milliseconds.
  virtual std::vector<std::byte> introduction(ReplicaId /*peer*/, uint64_t /*now_ns*/) {
    return {};
  }
  // Introductions may be lost, late and repeated. invalid: not one of this fabric, or of another
  // version or shape · io, no_space: the peer cannot be connected to now.
  [[nodiscard]] virtual Code meet(ReplicaId /*peer*/, std::span<const std::byte> /*introduction*/) {
    return Code::invalid;
  }

  // Prepares for the peers that are new, and ends the connections and grants of those that are
  // gone. All others notice nothing. After an error, another call tries the missing peers again.
  virtual Result<void> set_peers(const Reach& /*reach*/) { return {}; }
};

class Endpoint : public Introducible {
 public:
  // ---- As target: our ring, opened to others ----

  // Ends every grant given so far, of any term. On some fabrics the old holder can still read the
  // ring. After the return no byte from any of them can become visible in the ring, whatever the
  // old holder's processor or adapter still has queued (R19). Every byte that was placed before is
  // visible. The ring is also made persistent as it is, so that a later scan reads the same bytes
  // as a scan now (P2). May re-home parts of the ring (P5). After Code::io the replica cannot
  // answer a seal. Completions of our own ring that poll() has not reported yet are dropped.
  [[nodiscard]] virtual Code revoke_all() = 0;

  // Opens the ring to `writer` under `term`. At most one grant is open at a time; the caller has
  // revoked the older ones (P4). not_yet: the fabric has not found that writer yet; ask again.
  virtual Result<Grant> grant(ReplicaId writer, Term term) = 0;

  virtual void publish(const TargetCell& cell) = 0;

  // Publishes the promised term, so that a leader that reads it learns that it may have been
  // deposed (P19). Called before any answer to a seal. `birth` is the region id under which the
  // current view knows this region; 0: no view has named the region yet.
  virtual void publish_promise(Term promised, uint64_t birth) = 0;

  // Does the work that incoming bytes need from our own processor, if any. Called in every turn of
  // the poller. Returns how much work there was.
  virtual uint32_t attend() { return 0; }

  // The newest commit cell that `writer` wrote to us; a torn one reads as all zero.
  virtual CommitCell commit_cell(ReplicaId writer) const = 0;

  // ---- As initiator: others' rings ----

  // Uses a grant received from `target`. Completions report prefixes that begin at `from`. Replaces
  // any earlier grant of that target. damaged: the target's memory is poisoned (R44).
  [[nodiscard]] virtual Code attach(ReplicaId target, const Grant& grant, Offset from) = 0;
  // Forgets the grant; none of its completions is reported any more.
  virtual void detach(ReplicaId target) = 0;

  // Places n bytes at logical offset `at` in our own ring and in the ring of every target in
  // `targets`. `source` must not change before the return, and need not stay valid after it. For
  // one target, successive calls are contiguous and ascending. The bytes of a call may be placed in
  // any order, but a completion reports a prefix. It may end inside an entry, and need not come
  // before complete_through() is called.
  virtual void fan_out(ReplicaSet targets, Offset at, const void* source, size_t n) = 0;

  // As fan_out for bytes that our own ring already holds (claims): persists them here, and places
  // them in the targets' rings.
  virtual void fan_out_own(ReplicaSet targets, Offset at, size_t n) = 0;

  // Another endpoint of the same ring has stored, or lent, the bytes below `end`.
  virtual void note_stored(Offset /*end*/) {}

  // Places bytes of our own ring, already persistent here, into one target's ring: repair,
  // catch-up.
  virtual void write(ReplicaId target, Offset at, size_t n) = 0;

  // The caller has handed over everything below `end` for these targets, and for our own ring if
  // `own`. The fabric starts to persist these bytes, and reports when they are persistent.
  virtual void complete_through(ReplicaSet targets, bool own, Offset end) = 0;

  // Fetches what has completed. Our own ring completes as target == self.
  virtual size_t poll(std::span<Completion> out) = 0;

  // Copies [at, at + n) of the target's ring as it is now. The copy has all bytes that were
  // reported placed before the call, and maybe torn pieces of later ones. The caller checks every
  // byte. False: not reachable.
  [[nodiscard]] virtual bool read(ReplicaId target, Offset at, void* destination, size_t n) = 0;

  // The values that the target published last: possibly stale, never torn. A default value if
  // unknown.
  virtual TargetCell target_cell(ReplicaId target) const = 0;
  // Reads the promise and the cursors in the target's memory. The read happens after this call
  // began, after every earlier read() of that target, and in the same region as those.
  virtual Standing standing_of(ReplicaId target) const = 0;
  // For a fabric on which standing_of() would wait too long. Asks all `targets` at once, and
  // returns the number of this round of questions. 0: call standing_of() instead.
  virtual uint64_t ask_standings(ReplicaSet /*targets*/) { return 0; }
  // The target's answer to that round or a later one. A default value while there is none.
  virtual Standing standing_since(ReplicaId /*target*/, uint64_t /*round*/) const { return {}; }
  virtual void write_commit_cell(ReplicaSet targets, const CommitCell& cell) = 0;

  // ---- Claims: our own ring, lent to the application ----

  // Address at which the application may write [at, at + n) of our own ring, valid until
  // revoke_claims(). Never the address that the poller itself uses (P1).
  virtual std::byte* claim(Offset at, size_t n) = 0;

  // Puts private scratch memory beneath every address that claim() has returned. A late store of
  // the application then changes nothing in the ring that a newer leader fills (P1, H12).
  virtual void revoke_claims() = 0;

  // ---- Only with the trait `sockets`, where a log gets no turn without a reason ----

  // `wake` is called on the poller whenever attend() or poll() may find something new.
  virtual void on_news(const std::function<void()>& /*wake*/) {}
  // Without such news, they are due after this time.
  virtual uint64_t pause_ns() { return UINT64_MAX; }

  // ---- For people ----

  // The method by which bytes that others place in our ring become persistent (R12): "store", by
  // the writer's own processor, or a name of the fabric's own. Constant. [any thread]
  virtual std::string_view persists_by() const { return "store"; }
  // Counts of events so far, under names of the fabric's own. [any thread]
  virtual std::vector<std::pair<std::string_view, uint64_t>> counters() const { return {}; }
};

// A word that the kernel or another process changes when there is news. A thread that has read
// `value` there may sleep until the word changes.
struct WakeWord {
  const uint32_t* at = nullptr;
  uint32_t value = 0;
};

// The news of peers that ends a sleep. New entries are not urgent, because a poller that sleeps
// only briefly soon looks for them by itself.
enum class WokenBy : uint8_t { urgent_news, any_news };

// Heartbeats of a whole node, shared by all its logs. One per process.
class Heartbeats : public Introducible {
 public:
  virtual void beat() = 0;                      // called by the poller, every turn
  virtual Beat read(ReplicaId peer) const = 0;  // one-sided; needs nothing of the peer's processor
  // The word that the kernel changes when the poller of `peer` dies. The kernel also wakes one
  // thread that sleeps on it. The word of a dead peer has changed already, so no sleep on it
  // begins. Empty where a fabric has none.
  virtual std::optional<WakeWord> death_notice(ReplicaId /*peer*/) const { return std::nullopt; }
};

// Carries small messages between nodes. A message is placed one-sidedly where the receiver's poller
// looks in every turn, so it does not wait until a thread has woken up. For each ordered pair of
// nodes there is room for one message. A message may be lost, and does not prove who wrote it. Each
// process has one postbox.
class Postbox {
 public:
  virtual ~Postbox() = default;
  // ok: the message is in its place · again: the receiver has not taken the last message yet ·
  // not_found: there is no such peer, or it has not been found yet · too_large: above
  // message_bytes_max(). One thread at a time for each peer.
  [[nodiscard]] virtual Code post(ReplicaId to, std::span<const std::byte> message) = 0;
  virtual size_t message_bytes_max() const = 0;
  // Not zero: there may be a message for this node. Call bell() for each look, because the box may
  // be replaced.
  virtual const std::atomic<uint64_t>& bell() const = 0;
  // Takes one message out. `from` is the node whose slot held it, and the result its length; 0:
  // there was none. `out` must hold message_bytes_max(). One thread at a time.
  virtual size_t take(ReplicaId& from, std::span<std::byte> out) = 0;

  // ---- Sleep ----
  // Announces that the poller with this number is about to sleep. From now on, post() and wake()
  // end that sleep. But news that came just before has woken no poller, so the poller looks at
  // everything once more before it sleeps on the returned word. Empty: peers have no way to wake
  // it. A fabric with the trait `events` returns a blank word, because it has its own way to wait.
  virtual std::optional<WakeWord> announce_sleep(uint32_t /*poller*/, WokenBy /*woken_by*/) {
    return std::nullopt;
  }
  // True from announce_sleep() until the sleep is ended, or end_sleep().
  virtual bool sleep_announced(uint32_t /*poller*/) const { return false; }
  virtual void end_sleep(uint32_t /*poller*/) {}
  // Wakes the sleeping pollers of `to`; for News::entries, only those that any news wakes. If none
  // sleeps, this costs one load. [any thread]
  enum class News : uint8_t { entries, urgent };
  virtual void wake(ReplicaId /*to*/, News /*news*/) {}
};

}  // namespace caisson::transport
