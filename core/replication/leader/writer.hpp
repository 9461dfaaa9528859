// SPDX-License-Identifier: BSD-3-Clause
// Puts entries at the end of the log: into the leader's own ring, and into those of the followers
// in step. The caller has checked that they may go there.
#pragma once

#include <span>

#include "base/invariant.hpp"
#include "core/log/run_writer.hpp"
#include "core/replication/append_queue.hpp"
#include "core/replication/leader/commit_counter.hpp"
#include "core/replication/leader/followers.hpp"
#include "core/replication/leader/ring_room.hpp"

namespace caisson::replication {

class Writer {
 public:
  // Larger payloads are not staged, because copying them would cost more than it saves.
  static constexpr size_t kStagedPayloadMax = 1024;

  // `claims` counts the claims of all terms, so that an old one is never taken for a new one (P1).
  Writer(Context& context, Term term, Followers& followers, CommitCounter& counter, RingRoom& room,
         const AppendQueue& queue, uint64_t& claims);

  // The view in force has changed.
  void follow_view() { view_ = static_cast<uint32_t>(c_.membership().view.value); }

  void write(log::Kind kind, const EntryIdentity& identity, Payload payload, bool batch_end);
  // Writes entries of the engine itself, as one batch, and hands them to the fabric. again: a batch
  // or claim is open, or there is no room.
  [[nodiscard]] Code write_own(log::Kind kind, Payloads parts);
  [[nodiscard]] Code write_own(log::Kind kind, Payload payload) {
    return write_own(kind, Payloads(&payload, 1));
  }

  // ---- A run: the next entries of one stream, which need no new checks but that of the room ----
  void begin_run(const EntryIdentity& next, uint32_t count) {
    run_next_ = next;
    run_left_ = count;
  }
  void end_run() { run_left_ = 0; }
  uint32_t run_left(const EntryIdentity& next) const { return next == run_next_ ? run_left_ : 0; }
  // For payloads that are staged. The flags say which entries end a batch. It is inlined, so that
  // a header stays in registers: reading it from memory in larger pieces than it was written in
  // would wait for the store buffer.
  [[gnu::always_inline]] void write_run(const Payloads& payloads, bool each_ends, bool last_ends) {
    CAISSON_INVARIANT(payloads.size() <= run_left_,
                      "a run has only entries that can be rolled back (P25)");
    log::RunWriter run(c_.state, view_, run_next_);
    for (const auto& payload : payloads) {
      run.write(staging_ + staged_, payload,
                each_ends || (last_ends && &payload == &payloads.back()));
      staged_ += log::entry_bytes(payload.size());
      if (staged_ >= kFanBytes) fan_staging();
    }
    run.finish(last_ends);
    if (queue_.waiting() == 0 && last_ends) fan_staging();
    run_left_ -= static_cast<uint32_t>(payloads.size());
    run_next_.sequence += payloads.size();
  }
  void write_large_in_run(Payload payload, bool batch_end);

  // ---- A claim: the application writes the next payload into the own ring; see Replica ----
  Result<Claim> open_claim(uint32_t payload_bytes, uint64_t now_ns);
  bool claim_open() const { return claim_.number != 0; }
  bool is_open(const Claim& claim) const { return claim_open() && claim.number == claim_.number; }
  uint32_t claimed_bytes() const { return claim_.payload_bytes; }
  void write_claimed(const EntryIdentity& identity, uint64_t payload_bytes);
  void withdraw_claim();
  bool expire_claim(uint64_t now_ns);

  // Moves the staged entries to the rings.
  void fan_staging() {
    if (staged_ == 0) return;
    CAISSON_INVARIANT(fanned_end_ + staged_ <= c_.state.window_end(),
                      "entries take only free room of the ring");
    c_.endpoint.fan_out(followers_.in_step(), fanned_end_, staging_, staged_);
    fanned_end_ = fanned_end_ + staged_;
    staged_ = 0;
  }
  // Has the fabric persist and report all that is written, unless a batch is open.
  void flush() {
    fan_staging();
    if (fanned_end_ == counter_.handed_end() || c_.state.tail() != c_.state.batch_tail()) return;
    if (counter_.full()) return;
    CAISSON_INVARIANT(fanned_end_ == c_.state.tail().end,
                      "a batch is counted only once all its bytes are in the rings (P10)");
    const ReplicaSet in_step = followers_.in_step() - followers_.trailing();
    c_.endpoint.complete_through(in_step, true, fanned_end_);
    for_each(in_step, [&](ReplicaId id) {
      CAISSON_INVARIANT(followers_[id].posted <= fanned_end_, "the posted offset never falls");
      followers_[id].posted = fanned_end_;
    });
    counter_.note_handed();
  }
  void stream() {
    if (fanned_end_ - counter_.handed_end() >= c_.options.stream_bytes) flush();
  }
  // All bytes below are in the rings, or on their way. Staged entries follow them.
  Offset fanned_end() const { return fanned_end_; }
  bool has_staged() const { return staged_ != 0; }

 private:
  // While appends wait, small entries are staged in a buffer, which is written to the rings at this
  // size (docs/internals/decisions.md).
  static constexpr size_t kFanBytes = 1024;

  log::EntryHeader next_header(log::Kind kind, const EntryIdentity& identity, size_t payload_bytes,
                               bool batch_end) const;
  void join(const log::EntryHeader& header, uint32_t payload_crc);
  void finish(log::EntryHeader& header, uint32_t payload_crc);
  uint32_t stream_out(Offset at, Payload payload);

  Context& c_;
  const Term term_;
  Followers& followers_;
  CommitCounter& counter_;
  RingRoom& room_;
  const AppendQueue& queue_;
  uint32_t view_ = 0;
  uint32_t run_left_ = 0;
  EntryIdentity run_next_;
  Offset fanned_end_;
  size_t staged_ = 0;  // bytes
  uint64_t& claims_;
  Claim claim_;  // number 0: none is open
  uint64_t claim_deadline_ns_ = 0;
  alignas(kCacheLineBytes) std::byte staging_[kFanBytes + log::entry_bytes(kStagedPayloadMax)];
};

}  // namespace caisson::replication
