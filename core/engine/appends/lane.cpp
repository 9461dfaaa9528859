// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/appends/lane.hpp"

#include <algorithm>
#include <bit>
#include <cstring>
#include <new>

namespace caisson::engine {

namespace {

constexpr uint64_t kLaneBytesMin = 256 << 10;
constexpr uint64_t kCachedBytes = 64 << 10;  // see return_to_start()

// Has room for several of the largest entries, so that the next one need not wait for the one
// before.
uint64_t submission_ring_bytes(uint64_t payload_bytes_max) {
  if (payload_bytes_max == 0) return 0;
  return std::bit_ceil(std::max(kLaneBytesMin, 3 * Lane::ring_bytes_of(payload_bytes_max)));
}

// So many records and their payloads stay in the first-level cache until they are written.
constexpr size_t kSinglesAtOnce = 64;

// True if `next` can be submitted together with the `count` singles from `first` on.
bool goes_with(const LaneRecord& first, uint32_t count, const LaneRecord& next) {
  const EntryIdentity expected{first.identity.client, first.identity.incarnation,
                               first.identity.sequence + count};
  return next.flags == first.flags && next.batch_count == 0 && next.identity == expected &&
         next.level == first.level && next.view == first.view;
}

}  // namespace

Lane::Lane(uint32_t outstanding_max, uint64_t payload_bytes_max)
    : outstanding_max_(outstanding_max),
      slot_mask_(std::bit_ceil(outstanding_max) - 1),
      // An operation reports at most twice: `indefinite`, and then its final code.
      completion_mask_(2 * std::bit_ceil(outstanding_max) - 1),
      ring_bytes_(submission_ring_bytes(payload_bytes_max)),
      slots_(std::make_unique<Slot[]>(slot_mask_ + 1)),
      completions_(std::make_unique<LaneCompletion[]>(completion_mask_ + 1)) {
  if (ring_bytes_ != 0) {
    ring_.reset(
        static_cast<std::byte*>(::operator new[](ring_bytes_, std::align_val_t{kCacheLineBytes})));
  }
}

void Lane::report_to(client::PendingAppends& pending, const std::shared_ptr<Lane>& lane) {
  lane->pending_ = &pending;
  pending.watch({lane, &lane->pending_end_, &lane->oldest_});
}

// ---- Producer ----

bool Lane::ring_fits(uint64_t ring_bytes) {
  // The bytes left before the wrap are lost to a record that does not fit into them.
  const uint64_t before_wrap = next_lap(write_at_) - write_at_;
  const uint64_t lost = before_wrap < ring_bytes ? std::min(before_wrap, ring_bytes) : 0;
  if (write_at_ + lost + ring_bytes - consumed_seen_ <= ring_bytes_) return true;
  consumed_seen_ = consumed_.load(std::memory_order_acquire);
  return write_at_ + lost + ring_bytes - consumed_seen_ <= ring_bytes_;
}

void Lane::wrap() {
  record_at(write_at_)->flags = LaneRecord::kPad;
  write_at_ = next_lap(write_at_);
}

void Lane::return_to_start(uint64_t ring_bytes) {
  // Until the poller has passed the wrap, only the bytes before it are free.
  const uint64_t free_bytes = write_at_ & (ring_bytes_ - 1);
  if (free_bytes < std::max(ring_bytes, kCachedBytes)) return;
  consumed_seen_ = consumed_.load(std::memory_order_acquire);
  if (consumed_seen_ == write_at_) wrap();
}

bool Lane::refill() {
  completed_seen_ = completed_.load(std::memory_order_acquire);
  if (popped_ != completed_seen_) return true;
  if (unfinished_ == 0 || !closed()) return false;
  // The poller no longer serves this lane, so entries that were pushed since are resolved here.
  close();
  completed_seen_ = completed_.load(std::memory_order_relaxed);
  return popped_ != completed_seen_;
}

// ---- Poller ----

inline bool Lane::register_next() {
  if (registered_at_ == submitted_seen_) {
    submitted_seen_ = submitted_.load(std::memory_order_acquire);
    if (registered_at_ == submitted_seen_) return false;
  }
  if (record_at(registered_at_)->flags == LaneRecord::kPad)
    registered_at_ = next_lap(registered_at_);
  const LaneRecord& record = *record_at(registered_at_);
  occupy(registered_ticket_, record.tag, record.deadline_ns, record.identity.sequence,
         (record.flags & LaneRecord::kReports) != 0, 1);
  if ((record.flags & LaneRecord::kOffer) != 0) {
    slots_[registered_ticket_ & slot_mask_].state = State::offered;
  }
  registered_at_ += ring_bytes_of(record.payload_bytes);
  ++registered_ticket_;
  return true;
}

const LaneRecord* Lane::front() {
  if (front_ticket_ == registered_ticket_ && !register_next()) return nullptr;
  if (record_at(read_at_)->flags == LaneRecord::kPad) read_at_ = next_lap(read_at_);
  return record_at(read_at_);
}

uint32_t Lane::gather(std::span<replication::Payload> out) {
  const LaneRecord& first = *record_at(read_at_);
  const bool batch = first.batch_count != 0;  // a lane gets a batch as a whole
  const size_t most = batch ? first.batch_count : std::min(out.size(), kSinglesAtOnce);
  uint64_t at = read_at_;
  uint32_t count = 0;
  do {
    if (record_at(at)->flags == LaneRecord::kPad) at = next_lap(at);
    const LaneRecord& record = *record_at(at);
    if (!batch && !goes_with(first, count, record)) break;
    out[count++] = payload(record);
    at += ring_bytes_of(record.payload_bytes);
  } while (count < most && (front_ticket_ + count != registered_ticket_ || register_next()));
  return count;
}

void Lane::drop_front(uint32_t count) {
  front_ticket_ += count;
  if (front_ticket_ == registered_ticket_) {
    read_at_ = registered_at_;
    return;
  }
  for (uint32_t i = 0; i < count; ++i) {
    if (record_at(read_at_)->flags == LaneRecord::kPad) read_at_ = next_lap(read_at_);
    read_at_ += ring_bytes_of(record_at(read_at_)->payload_bytes);
  }
}

void Lane::register_all() {
  while (register_next()) {
  }
}

// Resolves the appends of `outcome` from index `from` on, as long as they simply wait. Returns the
// index after them.
uint32_t Lane::resolve_successes(const replication::Resolution& outcome, uint32_t from) {
  uint64_t settled = settled_ticket_;
  uint64_t at = completion_at_;
  uint64_t acknowledged = 0;
  // The loop stores bytes, after which the compiler would load members again.
  const replication::Resolution range = outcome;
  Slot* const slots = slots_.get();
  LaneCompletion* const completions = completions_.get();
  const uint64_t slot_mask = slot_mask_;
  const uint64_t completion_mask = completion_mask_;
  const bool orphaned = orphaned_;
  uint32_t index = from;
  for (; index < range.count; ++index) {
    const auto ticket = static_cast<uint32_t>(range.tag + index);
    Slot& slot = slots[ticket & slot_mask];
    if (slot.state != State::waiting || slot.ticket != ticket) break;
    slot.state = State::free;
    if (ticket == static_cast<uint32_t>(settled)) ++settled;
    if (!slot.reports || orphaned) continue;
    acknowledged = std::max(acknowledged, slot.sequence + slot.more);
    LaneCompletion& completion = completions[at++ & completion_mask];
    completion.tag = slot.tag;
    completion.position = range.position + index;
    completion.term = range.term;
    completion.ticket = ticket;
    completion.code = Code::ok;
    completion.final = true;
  }
  acknowledge(acknowledged);
  completion_at_ = at;
  settled_ticket_ = settled;
  settle();
  publish_completions();
  return index;
}

void Lane::resolve(const replication::Resolution& outcome) {
  for (uint32_t index = 0; index < outcome.count; ++index) {
    if (outcome.count > 1) index = resolve_successes(outcome, index);
    if (index == outcome.count) return;
    resolve(static_cast<uint32_t>(outcome.tag + index), outcome.code, outcome.position + index,
            outcome.term);
  }
}

void Lane::note_failure(Code code) {
  if (pending_ == nullptr || settled_ticket_ >= pending_end_.load(std::memory_order_relaxed))
    return;
  if (code == Code::closed) dropped_.store(true, std::memory_order_release);
  if (code == Code::closed || orphaned_ || pending_->closing()) pending_->note_loss(code);
}

void Lane::resolve_rarely(Slot& slot, uint32_t ticket, Code code, Position position, Term term) {
  if (slot.state == State::free || slot.ticket != ticket) return;
  if (code == Code::indefinite) {
    if (slot.state == State::waiting) {
      slot.state = State::indefinite;
      report(slot, code, position, term, false);
      publish_completions();
    }
    return;
  }
  if (code != Code::ok && code != Code::closed &&
      slot.sequence < gone_from_.load(std::memory_order_relaxed)) {
    gone_with_.store(code, std::memory_order_relaxed);
    gone_from_.store(slot.sequence, std::memory_order_release);
  }
  if (code != Code::ok) note_failure(code);
  if (slot.state != State::timed_out) report(slot, code, position, term, true);
  slot.state = State::free;
  settle();
  publish_completions();
}

void Lane::expire(uint64_t now_ns) {
  deadline_min_ns_ = kNever;
  for (uint64_t ticket = settled_ticket_; ticket != registered_ticket_; ++ticket) {
    Slot& slot = slots_[ticket & slot_mask_];
    if (slot.state == State::free || slot.state == State::timed_out) continue;
    if (slot.deadline_ns <= now_ns && slot.state == State::offered) {
      slot.state = State::free;
      report(slot, Code::again, {}, {}, true);
    } else if (slot.deadline_ns <= now_ns) {
      slot.state = State::timed_out;
      report(slot, Code::timed_out, {}, {}, true);
    } else {
      deadline_min_ns_ = std::min(deadline_min_ns_, slot.deadline_ns);
    }
  }
  settle();
  publish_completions();
}

void Lane::close() {
  if (ring_bytes_ != 0) register_all();
  for (uint64_t ticket = settled_ticket_; ticket != registered_ticket_; ++ticket) {
    resolve(static_cast<uint32_t>(ticket), Code::closed, {}, {});
  }
  closed_.store(true, std::memory_order_release);
}

bool Lane::drained() const {
  return settled_ticket_ == registered_ticket_ && front_ticket_ == registered_ticket_ &&
         registered_at_ == submitted_.load(std::memory_order_acquire);
}

}  // namespace caisson::engine
