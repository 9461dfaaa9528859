// SPDX-License-Identifier: BSD-3-Clause
// Exactly-once (R30): what each client has appended so far. The table always describes the log up
// to its tail; truncating the tail rolls it back. The table depends only on the entries of the log.
// Checkpoints stand for trimmed entries, and say which clients to forget.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/invariant.hpp"
#include "caisson/types.hpp"
#include "core/log/checkpoint_format.hpp"
#include "core/log/entry_format.hpp"

namespace caisson::log {

// The payloads of a checkpoint. An object that is used again allocates no memory.
class CheckpointParts {
 public:
  std::span<const std::span<const std::byte>> payloads() const { return payloads_; }

 private:
  friend class StreamTable;
  std::vector<std::byte> bytes_;
  std::vector<size_t> begins_;
  struct Candidate {
    Position last;
    uint64_t client = 0;
    bool kept = false;
  };
  std::vector<Candidate> latest_;  // of each client, the latest first
  std::vector<std::span<const std::byte>> payloads_;
};

class StreamTable {
 public:
  // window: latest sequences remembered per client; a power of two.
  StreamTable(uint32_t streams_max, uint32_t window);

  struct Verdict {
    // ok: the next entry of its stream · exists: a duplicate of the entry at `position` ·
    // stale_stream · broken_stream · aged_out · identity_reused · too_large: too many clients
    Code code = Code::ok;
    Position position;
  };
  Verdict judge(const EntryIdentity& identity, uint32_t payload_crc, Position tail);

  // True if this is the next entry of a known stream. The common case of judge(), without the
  // payload's checksum.
  bool is_next(const EntryIdentity& identity) const {
    const Entry* entry = lookup(identity.client);
    return entry != nullptr && identity.incarnation == entry->now.stream.incarnation &&
           identity.sequence == entry->now.stream.last_sequence + 1;
  }

  // The entry is now part of the log. Entries of client 0 are ignored.
  void apply(const EntryHeader& header, uint32_t payload_crc) {
    if (header.client == 0) return;
    Entry* entry = lookup(header.client);
    if (entry == nullptr || header.incarnation > entry->now.stream.incarnation) [[unlikely]] {
      entry = &open_run(EntryHeader(header));
    }
    entry->now.stream.last_sequence = header.sequence;
    slot(*entry, ++entry->count) = {header.sequence, header.position, header.incarnation,
                                    payload_crc};
  }
  // apply() for consecutive entries. Keeps the state of their client at hand.
  class Series;
  Series begin_series();
  void apply_session(const EntryHeader& header, const SessionPayload& session);
  void apply_receipt(const EntryHeader& header, const ReceiptPayload& receipt);

  // True if `entries` more of `client` would push its last committed entry out of its window. The
  // table could then not roll back to that entry, so the appender waits (P25). Precondition: the
  // window has more slots than `entries`.
  bool window_full(uint64_t client, Position committed, uint64_t entries) const {
    CAISSON_INVARIANT(entries <= mask_, "a window has more slots than one batch has entries (P25)");
    Entry* const entry = lookup(client);
    return entry != nullptr && entry->count + entries > mask_ &&
           slot(*entry, entry->count + entries - mask_).position > committed.value;
  }

  // Forgets everything above `tail`.
  void rollback(Position tail);
  void clear(Position trimmed = {});  // it will not see the entries through `trimmed`

  struct Stream {
    uint32_t incarnation = 0;
    uint64_t last_sequence = 0;
  };
  // {0, 0} if the client is unknown.
  Stream find(uint64_t client) const;
  // Says whether the log holds these bytes of this client under this sequence. The incarnation does
  // not matter, because a client that resumes keeps its numbers.
  struct Recollection {
    enum class Is : uint8_t { absent, same, other, unknown } is = Is::unknown;
    Position position;  // of the same bytes, or of other bytes with the same identity
  };
  Recollection recall(const EntryIdentity& identity, uint32_t payload_crc) const;

  // ---- Apologies (R13, P20) ----

  // `client` has acknowledgements of `incarnation` up to `sequence`. Fills `note` with those that
  // are missing from the log, for its next session entry. Leaves out those that were noted before.
  // aged_out: the incarnation is too old to be remembered · held: too many apologies wait to be
  //   taken
  Code missing(uint64_t client, uint32_t incarnation, uint64_t sequence,
               SessionPayload& note) const;
  // The apologies that are not taken yet, oldest first.
  std::vector<Apology> apologies(uint64_t client) const;

  // Allocates the window of the next new client now. That would delay a new leader's first append.
  void keep_spare() {
    if (spare_ == nullptr) [[unlikely]]
      spare_ = new_window();
  }

  bool full() const { return streams_.size() >= streams_max_; }
  bool empty() const { return streams_.empty() && floor_ == 0; }
  // Clients with an incarnation up to this one may have been forgotten.
  uint32_t floor() const { return floor_; }
  // False: `client`, if it is unknown, has never appended.
  bool may_have_forgotten(uint64_t client) const;

  // ---- Checkpoints ----

  // Makes the payloads of a checkpoint of this table, for the leader to append. If the table is
  // full, or all streams would take more than `bytes_max`, it leaves out those that have been
  // silent longest. Named streams have three quarters of the room, anonymous ones the last quarter,
  // and each kind may use what the other leaves. A stream with entries above `committed` is never
  // left out. Returns the number of streams left out. The other replicas do not choose: they forget
  // the streams that the checkpoint lacks.
  size_t carry(Position committed, size_t part_bytes_max, size_t bytes_max,
               CheckpointParts& out) const;
  // A part of a checkpoint is now part of the log. Adds its entries that this table does not have.
  // Returns the bytes after its streams.
  std::span<const std::byte> take_over(std::span<const std::byte> part);
  // The checkpoint taken over last, which began at `first`, is committed. Forgets the clients that
  // it left out, except those with later entries.
  void settle(Position first);
  // The checkpoint taken over last is no longer in the log.
  void drop_checkpoint() { carried_.clear(); }
  // The position of the latest session entry of `client`. The client can open another session only
  // once this entry is committed.
  Position session_position(uint64_t client) const;

 private:
  using Slot = CarriedSlot;
  struct Noted {
    Apology apology;
    Position taken;  // of the receipt; 0: not taken yet
  };
  // One incarnation. Its sequences begin after `base`.
  struct Run {
    Stream stream;
    uint64_t base = 0;
  };
  struct Entry {
    Run now;
    Run before;  // what `now` was before the session at session_position
    Position session_position;
    Position first_position;  // of the entry that made this client known
    uint64_t count = 0;       // entries of this client so far; the last one's slot is count & mask
    std::unique_ptr<Slot[]> window;  // only the slots of ordinals 1 to count may be read
    std::vector<Noted> apologies;    // in log order
  };
  Position last_position(const Entry& entry) const;
  Position first_held(const Entry& entry) const;
  std::vector<Slot> held_slots(const Entry& entry) const;
  static size_t waiting_apologies(const Entry& entry);
  size_t carried_bytes(const Entry& entry) const;  // its size in a checkpoint
  void choose(Position committed, size_t bytes_max,
              std::vector<CheckpointParts::Candidate>& latest) const;
  void merge(const CarriedStream& stream, std::span<const CarriedSlot> slots);
  void merge(const CarriedStream& stream, const CarriedApology& carried);
  void write_stream(std::vector<std::byte>& out, uint64_t client, const Entry& entry) const;
  Entry* lookup(uint64_t client) const {
    if (client == last_client_ && last_ != nullptr) [[likely]]
      return last_;
    return find_entry(client);
  }
  Entry* find_entry(uint64_t client) const;
  Entry& open_run(const EntryHeader& header);
  std::unique_ptr<Slot[]> new_window() const;
  Entry& obtain(uint64_t client, Position first);
  void begin_run(Entry& entry, Position at, uint32_t incarnation, uint64_t base);
  // The window holds a client's entries of all incarnations in log order, so that a rollback only
  // removes the last ones.
  Slot& slot(const Entry& entry, uint64_t ordinal) const { return entry.window[ordinal & mask_]; }
  void rollback(Entry& entry, Position tail);

  const uint32_t streams_max_;
  const uint64_t mask_;
  std::unordered_map<uint64_t, Entry> streams_;
  Position knows_all_from_;  // a client that it has met earlier may have trimmed entries
  uint32_t floor_ = 0;
  uint32_t carried_floor_ = 0;
  bool forgot_named_ = false;  // a named stream was, or may have been, forgotten
  bool carried_forgot_named_ = false;
  std::vector<uint64_t> carried_;     // the clients in the checkpoint taken over last
  std::unique_ptr<Slot[]> spare_;     // the window of the next new client; null: none yet
  mutable uint64_t last_client_ = 0;  // the hot path asks for the same client again and again
  mutable Entry* last_ = nullptr;
};

class StreamTable::Series {
 public:
  explicit Series(StreamTable& table) : table_(table) {}

  // False: the entry is not of the latest incarnation of a known stream, and the table is
  // unchanged.
  bool take(uint64_t client, uint32_t incarnation, uint64_t sequence, uint64_t position,
            uint32_t payload_crc) {
    if (client != client_ || incarnation != incarnation_) [[unlikely]] {
      if (!turn_to(client, incarnation)) return false;
    }
    if (client != 0) add(sequence, position, payload_crc);
    return true;
  }
  // Goes on with another stream. False: it is unknown, or has another incarnation.
  bool turn_to(uint64_t client, uint32_t incarnation) {
    Entry* const entry = client == 0 ? nullptr : table_.lookup(client);
    if (client != 0 && (entry == nullptr || incarnation != entry->now.stream.incarnation)) {
      return false;
    }
    finish();
    entry_ = entry;
    client_ = client;
    incarnation_ = incarnation;
    if (entry == nullptr) return true;
    count_ = entry->count;
    last_sequence_ = entry->now.stream.last_sequence;
    window_ = entry->window.get();
    return true;
  }
  // The next entry of the stream that turn_to() has found.
  void add(uint64_t sequence, uint64_t position, uint32_t payload_crc) {
    last_sequence_ = sequence;
    window_[++count_ & mask_] = {sequence, position, incarnation_, payload_crc};
  }
  void finish() {
    if (entry_ == nullptr) return;
    entry_->count = count_;
    entry_->now.stream.last_sequence = last_sequence_;
  }

 private:
  StreamTable& table_;
  const uint64_t mask_ = table_.mask_;
  Entry* entry_ = nullptr;
  Slot* window_ = nullptr;
  uint64_t client_ = 0;
  uint64_t count_ = 0;
  uint64_t last_sequence_ = 0;
  uint32_t incarnation_ = 0;
};

inline StreamTable::Series StreamTable::begin_series() { return Series(*this); }

}  // namespace caisson::log
