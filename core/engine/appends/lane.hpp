// SPDX-License-Identifier: BSD-3-Clause
// Carries the appends of one stream to the poller of its log, and their completions back. It has a
// byte ring of submissions, a table of outstanding entries, and a ring of completions. The
// application's thread is the only producer, and the poller the only consumer. A producer that
// has the poller's turn is both, and submits past the ring. After construction, a lane
// allocates no memory, takes no lock, and makes no system call.
//
// Tickets count the lane's entries. An entry holds the slot `ticket & mask` from its submission to
// its last resolution, so a lane has at most `slots` of them outstanding.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <span>
#include <utility>

#include "caisson/types.hpp"
#include "core/client/pending_appends.hpp"
#include "core/engine/appends/lane_record.hpp"
#include "core/log/entry_format.hpp"
#include "core/replication/replica.hpp"

namespace caisson::engine {

class Lane {
 public:
  // outstanding_max: entries, 1 … 65536. payload_bytes_max: of one entry; 0: no submission ring
  // (inline).
  Lane(uint32_t outstanding_max, uint64_t payload_bytes_max);

  // Lets `pending` watch an application's lane. Precondition: the lane has no entry yet.
  static void report_to(client::PendingAppends& pending, const std::shared_ptr<Lane>& lane);

  // ---- Producer ----
  // Room for `count` more entries with `ring_bytes` (see ring_bytes_of) in all?
  bool fits(uint32_t count, uint64_t ring_bytes) {
    if (unfinished_ >= outstanding_max_) return false;
    if (next_ticket_ + count - oldest_seen_ > outstanding_max_) {
      oldest_seen_ = oldest_.load(std::memory_order_acquire);
      if (next_ticket_ + count - oldest_seen_ > outstanding_max_) return false;
    }
    return ring_bytes == 0 || ring_fits(ring_bytes);
  }
  static uint64_t ring_bytes_of(uint64_t payload_bytes) {
    return sizeof(LaneRecord) + log::padded(payload_bytes);
  }
  // The most ring bytes that one batch may take, so that it fits at every position of the ring.
  uint64_t batch_ring_bytes_max() const { return ring_bytes_ / 2; }
  // Precondition: fits. Until the next publish(), which shows it to the poller, the caller may
  // change the record in the ring, except for kReports. Inlined, so that `record` is built in
  // place.
  [[gnu::always_inline]] LaneRecord& push(const LaneRecord& record,
                                          std::span<const std::byte> payload,
                                          std::string_view name = {}) {
    const uint64_t bytes = ring_bytes_of(payload.size() + name.size());
    if (next_lap(write_at_) - write_at_ < bytes) wrap();
    LaneRecord* const at = record_at(write_at_);
    *at = record;
    write_at_ += bytes;
    ++next_ticket_;
    if ((record.flags & LaneRecord::kReports) != 0) ++unfinished_;
    if ((record.flags & LaneRecord::kOffer) == 0)
      pending_end_.store(next_ticket_, std::memory_order_relaxed);
    if (!payload.empty()) std::memcpy(at + 1, payload.data(), payload.size());
    if (!name.empty()) name.copy(reinterpret_cast<char*>(at + 1) + payload.size(), name.size());
    return *at;
  }
  // Goes on at the ring's start if the ring is empty, because those bytes are still in the cache.
  // Precondition: fits(…, ring_bytes), and these bytes are pushed next.
  void return_to_start(uint64_t ring_bytes);
  void publish() { submitted_.store(write_at_, std::memory_order_release); }

  // The next completion, or nullptr. Valid until the producer submits again.
  const LaneCompletion* pop() {
    if (popped_ == completed_seen_ && !refill()) return nullptr;
    const LaneCompletion* const next = &completions_[popped_++ & completion_mask_];
    if (next->final) --unfinished_;
    return next;
  }
  // Gives at most `count_max` completions to `take`, and returns their number.
  template <class Take>
  size_t pop_some(size_t count_max, Take take) {
    if (popped_ == completed_seen_ && !refill()) return 0;
    const size_t count = std::min<uint64_t>(count_max, completed_seen_ - popped_);
    const LaneCompletion* const ring = completions_.get();
    const uint64_t mask = completion_mask_;
    const uint64_t first = std::exchange(popped_, popped_ + count);
    uint32_t finals = 0;
    for (uint64_t at = first; at != first + count; ++at) {
      finals += ring[at & mask].final ? 1 : 0;
      take(ring[at & mask]);
    }
    unfinished_ -= finals;
    return count;
  }
  bool pop(LaneCompletion& out) {
    const LaneCompletion* const next = pop();
    if (next != nullptr) out = *next;
    return next != nullptr;
  }
  // The poller has not taken all that was pushed.
  bool waits_for_a_turn() const { return consumed_.load(std::memory_order_relaxed) != write_at_; }
  // Operations whose final completion has not been popped.
  uint32_t unfinished() const { return unfinished_; }
  // All submitted entries are resolved, those that timed out included.
  bool idle() { return oldest_.load(std::memory_order_acquire) == next_ticket_; }
  // The lowest sequence that was refused or lost since the last forget_gone(); kNever if none.
  uint64_t gone_from() const { return gone_from_.load(std::memory_order_acquire); }
  // The code with which that sequence has ended. Only after gone_from() has named one.
  Code gone_with() const { return gone_with_.load(std::memory_order_relaxed); }
  // The highest sequence that was reported as ok, at any level.
  uint64_t acknowledged() const { return acknowledged_.load(std::memory_order_acquire); }
  // Resets gone_from(). Only while idle().
  void forget_gone() { gone_from_.store(kNever, std::memory_order_relaxed); }
  bool closed() const { return closed_.load(std::memory_order_acquire); }
  // True if an append that no call waited for has ended as `closed`.
  bool dropped() const { return dropped_.load(std::memory_order_acquire); }

  // ---- A producer that has the poller's turn, and needs no submission ring ----
  // Precondition of the rest: the log has taken all that was pushed, and has refused nothing.
  bool clear() const { return front_ticket_ == next_ticket_ && broken == Code::ok; }
  // Restarts the tickets if no entry is outstanding and no completion waits. A stream of
  // synchronous appends then uses a single slot, which stays in the first-level cache.
  void start_over_if_empty() {
    if (settled_ticket_ != registered_ticket_ || unfinished_ != 0) return;
    next_ticket_ = registered_ticket_ = front_ticket_ = settled_ticket_ = oldest_seen_ = 0;
    popped_ = completed_seen_ = completion_at_ = 0;
    pending_end_.store(0, std::memory_order_relaxed);
    oldest_.store(0, std::memory_order_relaxed);
    completed_.store(0, std::memory_order_relaxed);
  }
  // The ticket that the next admit() will occupy.
  uint32_t next_ticket() const { return static_cast<uint32_t>(next_ticket_); }
  // So many more tickets fit at least.
  uint32_t tickets_left() const {
    return static_cast<uint32_t>(outstanding_max_ - (next_ticket_ - settled_ticket_));
  }
  // Registers `count` entries, from `sequence` on, under one ticket.
  [[gnu::always_inline]] void admit(uint64_t tag, uint64_t deadline_ns, uint64_t sequence,
                                    bool reports, uint32_t count = 1) {
    occupy(next_ticket_, tag, deadline_ns, sequence, reports, count);
    registered_ticket_ = front_ticket_ = ++next_ticket_;
    pending_end_.store(next_ticket_, std::memory_order_relaxed);
    if (reports) ++unfinished_;
  }

  // As admit(), for an entry that a call waits for. That call reports its end.
  void admit_awaited(uint64_t tag, uint64_t deadline_ns, uint64_t sequence) {
    occupy(next_ticket_, tag, deadline_ns, sequence, true, 1);
    registered_ticket_ = front_ticket_ = ++next_ticket_;
    ++unfinished_;
  }

  // Notes that the entry of this sequence is acknowledged. Called by the poller, and by a producer
  // that has its turn for an entry that was never admitted.
  void acknowledge(uint64_t sequence) {
    if (sequence > acknowledged_.load(std::memory_order_relaxed)) {
      acknowledged_.store(sequence, std::memory_order_release);
    }
  }

  // ---- Poller ----
  // The record to submit next, registered as outstanding; nullptr if there is none.
  const LaneRecord* front();
  // The payloads of the front and of the records that can be submitted with it. Returns how many.
  uint32_t gather(std::span<replication::Payload> out);
  static std::span<const std::byte> payload(const LaneRecord& record) {
    return {reinterpret_cast<const std::byte*>(&record + 1), record.payload_bytes};
  }
  uint32_t front_ticket() const { return static_cast<uint32_t>(front_ticket_); }
  void drop_front(uint32_t count = 1);  // after they were submitted, refused or taken back
  // For a front with kOffer. front_taken_back(): its deadline passed before the log took it.
  // accept_front() notes that the log has taken it.
  bool front_taken_back() const {
    const Slot& slot = slots_[front_ticket_ & slot_mask_];
    return slot.state == State::free || slot.ticket != static_cast<uint32_t>(front_ticket_);
  }
  void accept_front() {
    Slot& slot = slots_[front_ticket_ & slot_mask_];
    if (slot.state == State::offered) slot.state = State::waiting;
  }
  // Returns the bytes of all dropped records to the producer.
  void release() { consumed_.store(read_at_, std::memory_order_release); }
  // Registers all entries after the front, too, so that their deadlines run while the log takes no
  // appends.
  void register_all();

  void resolve(uint32_t ticket, Code code, Position position, Term term) {
    Slot& slot = slots_[ticket & slot_mask_];
    const bool plain = code == Code::ok && slot.state == State::waiting && slot.ticket == ticket;
    if (!plain) [[unlikely]]
      return resolve_rarely(slot, ticket, code, position, term);
    report(slot, code, position, term, true);
    slot.state = State::free;
    settle();
    publish_completions();
  }
  // Resolves the appends of this lane that `outcome` stands for.
  void resolve(const replication::Resolution& outcome);
  uint64_t next_deadline_ns() const { return deadline_min_ns_; }
  void expire(uint64_t now_ns);
  // Resolves all outstanding entries as `closed`, and takes no more.
  void close();
  // The producer has ended, so completions are dropped from now on.
  void orphan() { orphaned_ = true; }
  bool orphaned() const { return orphaned_; }
  bool drained() const;  // all submissions are taken and resolved

  // The code with which an earlier entry was refused. Later entries of the stream are refused, too
  // (R4). Used by the poller only.
  Code broken = Code::ok;
  uint32_t id = 0;
  Term opened_in{UINT64_MAX};  // see Submission
  // The tag under which the replica knows an entry of this lane. Tags that count up from there name
  // the next entries, also where the tickets wrap.
  static constexpr int kIdShift = 33;
  uint64_t tag_of(uint32_t ticket) const { return uint64_t{id} << kIdShift | ticket; }

 private:
  enum class State : uint8_t { free, offered, waiting, indefinite, timed_out };
  struct Slot {
    uint64_t tag = 0;
    uint64_t deadline_ns = kNever;
    uint64_t sequence = 0;
    uint32_t ticket = 0;
    State state = State::free;
    bool reports = false;
    uint16_t more = 0;  // entries of the same ticket after `sequence`
  };
  static_assert(sizeof(Slot) == 32);
  struct AlignedDelete {
    void operator()(std::byte* p) const {
      ::operator delete[](p, std::align_val_t{kCacheLineBytes});
    }
  };

  LaneRecord* record_at(uint64_t at) const {
    return reinterpret_cast<LaneRecord*>(ring_.get() + (at & (ring_bytes_ - 1)));
  }
  void occupy(uint64_t ticket, uint64_t tag, uint64_t deadline_ns, uint64_t sequence, bool reports,
              uint32_t count) {
    slots_[ticket & slot_mask_] = {tag,
                                   deadline_ns,
                                   sequence,
                                   static_cast<uint32_t>(ticket),
                                   State::waiting,
                                   reports,
                                   static_cast<uint16_t>(count - 1)};
    if (deadline_ns < deadline_min_ns_) deadline_min_ns_ = deadline_ns;
  }
  uint64_t next_lap(uint64_t at) const { return (at | (ring_bytes_ - 1)) + 1; }
  void wrap();
  bool refill();
  bool ring_fits(uint64_t ring_bytes);
  [[gnu::always_inline]] bool register_next();
  uint32_t resolve_successes(const replication::Resolution& outcome, uint32_t from);
  void resolve_rarely(Slot& slot, uint32_t ticket, Code code, Position position, Term term);
  void note_failure(Code code);
  void report(const Slot& slot, Code code, Position position, Term term, bool final) {
    if (orphaned_ || !slot.reports) return;
    if (code == Code::ok) {
      acknowledge(slot.sequence + slot.more);
    }
    LaneCompletion& at = completions_[completion_at_++ & completion_mask_];
    at.tag = slot.tag;
    at.position = position;
    at.term = term;
    at.ticket = slot.ticket;
    at.code = code;
    at.final = final;
  }
  // Called after settle(), so that a producer that has taken a completion finds room for another
  // entry.
  void publish_completions() { completed_.store(completion_at_, std::memory_order_release); }
  void settle() {
    while (settled_ticket_ != registered_ticket_ &&
           slots_[settled_ticket_ & slot_mask_].state == State::free) {
      ++settled_ticket_;
    }
    oldest_.store(settled_ticket_, std::memory_order_release);
  }

  // Constant after construction.
  const uint32_t outstanding_max_;
  const uint32_t slot_mask_;
  const uint32_t completion_mask_;
  uint64_t ring_bytes_ = 0;
  std::unique_ptr<std::byte[], AlignedDelete> ring_;
  std::unique_ptr<Slot[]> slots_;
  std::unique_ptr<LaneCompletion[]> completions_;
  client::PendingAppends* pending_ = nullptr;

  // Used by the producer only.
  alignas(kCacheLineBytes) uint64_t write_at_ = 0;
  uint64_t next_ticket_ = 0;
  uint64_t consumed_seen_ = 0;
  uint64_t oldest_seen_ = 0;
  uint64_t popped_ = 0;
  uint64_t completed_seen_ = 0;
  uint32_t unfinished_ = 0;  // operations whose final completion has not been popped
  // The ticket after the last one that no call waits for. Others read it only at a close or a
  // failure.
  std::atomic<uint64_t> pending_end_{0};

  // Written by the producer, read by the poller.
  alignas(kCacheLineBytes) std::atomic<uint64_t> submitted_{0};

  // Written by the poller, read by the producer.
  alignas(kCacheLineBytes) std::atomic<uint64_t> consumed_{0};
  std::atomic<uint64_t> oldest_{0};
  std::atomic<uint64_t> completed_{0};
  std::atomic<uint64_t> gone_from_{kNever};
  std::atomic<uint64_t> acknowledged_{0};
  std::atomic<Code> gone_with_{Code::ok};
  std::atomic<bool> closed_{false};
  std::atomic<bool> dropped_{false};

  // Used by the poller only.
  alignas(kCacheLineBytes) uint64_t read_at_ = 0;  // the front
  uint64_t front_ticket_ = 0;
  uint64_t registered_at_ = 0;  // all entries below have a slot
  uint64_t registered_ticket_ = 0;
  uint64_t submitted_seen_ = 0;
  uint64_t settled_ticket_ = 0;
  uint64_t completion_at_ = 0;
  uint64_t deadline_min_ns_ = kNever;
  bool orphaned_ = false;
};

}  // namespace caisson::engine
