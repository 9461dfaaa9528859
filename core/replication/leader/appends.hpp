// SPDX-License-Identifier: BSD-3-Clause
// Takes the appends of clients: checks them, answers retries, and has the others written. A taken
// append waits in the queue until it has reached its durability level.
#pragma once

#include "core/replication/append_queue.hpp"
#include "core/replication/leader/commit_counter.hpp"
#include "core/replication/leader/hand_over.hpp"
#include "core/replication/leader/ring_room.hpp"
#include "core/replication/leader/standby_limit.hpp"
#include "core/replication/leader/trimmer.hpp"
#include "core/replication/leader/writer.hpp"
#include "core/replication/submission.hpp"

namespace caisson::replication {

// One entry of a Submission.
struct SingleAppend {
  static SingleAppend of(const Submission& s, uint32_t index) {
    return {{s.identity.client, s.identity.incarnation, s.identity.sequence + index},
            s.payloads[index],
            s.level,
            s.tag + index,
            s.view};
  }
  EntryIdentity identity;
  Payload payload;
  Durability level;
  uint64_t tag;
  View view;
  bool batch_end = true;  // false: commits only with the next one
  bool resolves = true;
  // Of the later entries of its batch, in the ring. A new leader drops a batch that is not whole,
  // so an entry reaches its level only with these (R5).
  uint64_t following_bytes = 0;
};

inline tl::unexpected<Error> refused_claim(Code code) {
  return fail(code, "claim: " + std::string(caisson::name(code)));
}

class Appends {
 public:
  Appends(Context& context, Term term, AppendQueue& queue, CommitCounter& counter,
          const StandbyLimit& standbys, RingRoom& room, Writer& writer, Trimmer& trimmer,
          const HandOver& hand_over);

  // ---- See Replica ----
  [[nodiscard]] Taken submit(const Submission& submission);
  // For a caller that waits for its one entry.
  [[nodiscard]] Taken submit_now(const Submission& submission, uint64_t now_ns);
  uint32_t room(const EntryIdentity& next, uint64_t payload_bytes) const;
  [[nodiscard]] Code open_stream(const StreamOpening& opening, uint64_t tag);
  [[nodiscard]] Code take_apologies(uint64_t client, Position through, uint64_t tag);
  Result<Claim> claim(uint32_t payload_bytes, uint64_t now_ns);
  [[nodiscard]] Code submit_claim(const Claim& claim, const Submission& submission);

  // True if another replica has led since the stream was opened. Its writer may then act on a state
  // that lacks the entries of another writer.
  bool fences(const Submission& submission) const {
    return submission.opened_in < leads_since_ && counter_.serving();
  }

  // ---- Steps that named requests take, too ----
  // ok: this leader takes so many more entries now, the first one with this payload.
  [[nodiscard]] Code admit(uint64_t payload_bytes, uint32_t entries);
  // So many more entries of `client` can still be rolled back. Otherwise they are not appended,
  // because truncating the log must leave every stream as it was before (P25).
  bool window_open(uint64_t client, uint32_t entries) const {
    return !c_.state.streams().window_full(client, c_.state.committed(), entries);
  }
  bool in_view(View asked) const { return asked.value == 0 || asked == c_.membership().view; }
  // For an entry that is not the next of its stream. exists: the log has it, and it will resolve.
  Code retry(const SingleAppend& append);
  // The last entry of the log is this append.
  void enqueue(const SingleAppend& append);

 private:
  uint32_t batch_max() const { return std::max(1U, c_.options.stream_window / 4); }
  [[nodiscard]] Code submit_one(const SingleAppend& append);
  uint32_t submit_run(const Submission& submission, uint32_t from);
  Taken submit_batch(const Submission& batch);
  [[nodiscard]] Code admit_batch(uint64_t client, uint32_t count, uint64_t payload_bytes);
  [[nodiscard]] Code check(const SingleAppend& append);
  bool continues_run(const SingleAppend& append, uint64_t payload_max) const;
  Offset end_of_batch_at(Position p);
  Code recognise(const SingleAppend& append, Code refusal);
  void write_for(const EntryIdentity& identity, log::Kind kind, Payload payload, uint64_t tag);

  Context& c_;
  const Term term_;
  const Term leads_since_;  // no other replica has served in this term or a later one
  AppendQueue& queue_;
  CommitCounter& counter_;
  const StandbyLimit& standbys_;
  RingRoom& room_;
  Writer& writer_;
  Trimmer& trimmer_;
  const HandOver& hand_over_;
  const uint64_t staged_payload_max_;
  // The last walk of end_of_batch_at(), which the other entries of a retried batch would repeat.
  struct {
    Position first, last;
    Offset end;
  } walked_;
};

}  // namespace caisson::replication
