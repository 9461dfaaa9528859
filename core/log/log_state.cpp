// SPDX-License-Identifier: BSD-3-Clause
#include "core/log/log_state.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <ranges>

#include "base/invariant.hpp"
#include "base/text.hpp"

namespace caisson::log {

namespace {

// A ring full of the smallest entries needs every slot.
uint64_t index_slots(uint64_t ring_bytes, uint64_t stride) {
  return std::bit_ceil(ring_bytes / kHeaderBytes / stride + 2);
}

Cursor behind(const EntryHeader& header, Offset at) {
  return {Position{header.position}, at + entry_bytes(header.payload_bytes), Term{header.term},
          header.chain};
}

// 0 if p lies before the first run.
Term term_in(const std::vector<TermRun>& runs, Position p) {
  const auto after =
      std::upper_bound(runs.begin(), runs.end(), p,
                       [](Position position, const TermRun& run) { return position < run.first; });
  return after == runs.begin() ? Term{0} : (after - 1)->term;
}

}  // namespace

LogState::LogState(const LogIdentity& identity, Ring ring, uint32_t streams_max,
                   uint32_t stream_window)
    : ring_(ring),
      index_mask_(index_slots(ring.bytes(), kIndexStride) - 1),
      index_(std::make_unique<IndexSlot[]>(index_mask_ + 1)),
      streams_(streams_max, stream_window) {
  terms_.reserve(1024);
  trimmed_terms_.reserve(kTrimmedTermsMax);
  reset(origin(identity));
}

void LogState::reset(const Cursor& trim, const ViewRun& view) {
  tail_ = batch_tail_ = trim_ = trim;
  terms_.clear();
  trimmed_terms_.clear();
  views_.assign(1, view);
  checkpoint_ = Position{0};
  pending_last_ = kNoPosition;
  streams_.clear(trim.position);
  names_.reset(trim.position);
  time_marks_.rollback(Position{0});
  for (uint64_t i = 0; i <= index_mask_; ++i)
    index_[i].position.store(0, std::memory_order_relaxed);
  bounds_.based_end.store(trim.end.value, std::memory_order_release);
  bounds_.committed_end.store(trim.end.value, std::memory_order_release);
  committed_.store(trim.position.value, std::memory_order_release);
  publish_trim();
}

void LogState::remember(Position p, Offset start) {
  IndexSlot& slot = index_[(p.value / kIndexStride) & index_mask_];
  slot.position.store(0, std::memory_order_release);
  slot.start.store(start.value, std::memory_order_release);
  slot.position.store(p.value, std::memory_order_release);
}

void LogState::publish_trim() {
  const uint64_t turn = trim_turn_.load(std::memory_order_relaxed);
  CAISSON_INVARIANT(turn % 2 == 0, "one thread at a time publishes the trim point");
  trim_turn_.store(turn + 1, std::memory_order_release);
  std::atomic_thread_fence(std::memory_order_release);
  trim_words_[0].store(trim_.end.value, std::memory_order_relaxed);
  trim_words_[1].store(trim_.term.value, std::memory_order_relaxed);
  trim_words_[2].store(trim_.chain, std::memory_order_relaxed);
  trimmed_.store(trim_.position.value, std::memory_order_release);
  trim_turn_.store(turn + 2, std::memory_order_release);
}

Cursor LogState::published_trim() const {
  for (;;) {
    const uint64_t turn = trim_turn_.load(std::memory_order_acquire);
    Cursor cursor{Position{trimmed_.load(std::memory_order_relaxed)},
                  Offset{trim_words_[0].load(std::memory_order_relaxed)},
                  Term{trim_words_[1].load(std::memory_order_relaxed)},
                  static_cast<uint32_t>(trim_words_[2].load(std::memory_order_relaxed))};
    std::atomic_thread_fence(std::memory_order_acquire);
    if (turn % 2 == 0 && trim_turn_.load(std::memory_order_relaxed) == turn) return cursor;
  }
}

void LogState::extend_copy(const EntryHeader& header, const Cursor& next) {
  CAISSON_INVARIANT(next.position == tail_.position + 1, "entries join a copy one after the other");
  CAISSON_INVARIANT(next.end <= window_end(), "a copied entry takes only free room of the ring");
  if (header.kind == static_cast<uint8_t>(Kind::noop)) open_noop(header);
  if (next.position.value % kIndexStride == 0) remember(next.position, tail_.end);
  tail_ = next;
  if ((header.flags & kFlagBatchEnd) != 0) batch_tail_ = next;
}

void LogState::take_own(const EntryHeader& header) {
  switch (static_cast<Kind>(header.kind)) {
    case Kind::session: return open_session(header);
    case Kind::view: return open_view(header);
    case Kind::checkpoint: return open_checkpoint(header);
    case Kind::receipt: return open_receipt(header);
    case Kind::name: return open_name(header);
    case Kind::repeat: return open_repeat(header);
    case Kind::noop: return open_noop(header);
    default: return;
  }
}

void LogState::open_noop(const EntryHeader& header) {
  const auto bytes = payload(ring_, tail_.end, header);
  names_.apply_noop(bytes);
  if (const auto mark = time_mark_of(header, bytes))
    time_marks_.take({Position{header.position}, behind(header, tail_.end).end, *mark});
}

void LogState::open_checkpoint(const EntryHeader& header) {
  const auto part = payload(ring_, tail_.end, header);
  CheckpointHeader first;
  if (part.size() < sizeof first) return;
  std::memcpy(&first, part.data(), sizeof first);
  // The previous checkpoint is committed by now, because a leader writes the next one only after
  // that.
  if (first.part == 0) {
    if (checkpoint_pending()) settle_checkpoint();
    pending_first_ = Position{header.position};
  }
  take_over_terms(streams_.take_over(part));
  names_.take_over(Position{header.position}, part);
  pending_last_ = Position{header.position};
}

void LogState::settle_checkpoint() {
  checkpoint_ = pending_first_;
  pending_last_ = kNoPosition;
  streams_.settle(checkpoint_);
}

void LogState::open_session(const EntryHeader& header) {
  if (header.client == 0) return;
  SessionPayload session{};
  const auto bytes = payload(ring_, tail_.end, header);
  if (bytes.size() >= kSessionBytesMin) {
    std::memcpy(&session, bytes.data(), std::min(bytes.size(), sizeof session));
  }
  streams_.apply_session(header, session);
}

void LogState::open_receipt(const EntryHeader& header) {
  ReceiptPayload receipt{};
  const auto bytes = payload(ring_, tail_.end, header);
  if (bytes.size() != sizeof receipt) return;
  std::memcpy(&receipt, bytes.data(), sizeof receipt);
  streams_.apply_receipt(header, receipt);
}

void LogState::open_name(const EntryHeader& header) {
  // During a scan the commit mark lags, and the table would keep every name of the ring.
  names_.forget(std::max(committed(), commit_hint(header)));
  names_.apply(Position{header.position}, payload(ring_, tail_.end, header));
}

void LogState::open_repeat(const EntryHeader& header) {
  RepeatPayload repeated{};
  const auto bytes = payload(ring_, tail_.end, header);
  if (bytes.size() != sizeof repeated) return;
  std::memcpy(&repeated, bytes.data(), sizeof repeated);
  streams_.apply(header, repeated.payload_crc);
}

void LogState::open_view(const EntryHeader& header) {
  // A view that cannot be decoded has no voters, so no decision is made under it here.
  views_.push_back({Position{header.position},
                    decode_view(payload(ring_, tail_.end, header)).value_or(Membership{})});
}

const ViewRun& LogState::view_at(Position p) const {
  size_t i = views_.size() - 1;
  while (i > 0 && views_[i].first > p) --i;
  return views_[i];
}

ReplicaSet LogState::possible_voters() const {
  ReplicaSet voters;
  for (size_t i = views_.size(); i-- > 0;) {
    voters = voters | views_[i].membership.electors();
    if (views_[i].first <= committed()) break;
  }
  return voters;
}

void LogState::truncate(const Cursor& keep) {
  CAISSON_INVARIANT(keep.position >= committed(), "no committed entry is cut off (P13)");
  CAISSON_INVARIANT(keep.position <= tail_.position, "a cut never makes the log longer");
  tail_ = batch_tail_ = keep;
  while (views_.size() > 1 && views_.back().first > keep.position) views_.pop_back();
  if (checkpoint_pending() && pending_last_ > keep.position) {
    pending_last_ = kNoPosition;
    streams_.drop_checkpoint();
  }
  while (!terms_.empty() && terms_.back().first > keep.position) terms_.pop_back();
  streams_.rollback(keep.position);
  names_.rollback(keep.position);
  time_marks_.rollback(keep.position);
}

void LogState::commit(Position p, Offset end) {
  if (p.value <= committed_.load(std::memory_order_relaxed)) return;
  CAISSON_INVARIANT(p <= tail_.position, "a commit never passes the tail");
  bounds_.committed_end.store(end.value, std::memory_order_release);
  committed_.store(p.value, std::memory_order_release);
  if (p >= pending_last_) [[unlikely]]
    settle_checkpoint();
  time_marks_.commit(p);
}

void LogState::remember_terms(Position through) {
  for (const TermRun& run : terms_) {
    if (run.first > through) break;
    if (!trimmed_terms_.empty() && trimmed_terms_.back().term == run.term) continue;
    if (trimmed_terms_.size() == kTrimmedTermsMax) trimmed_terms_.erase(trimmed_terms_.begin());
    trimmed_terms_.push_back(run);
  }
}

void LogState::carry_terms(std::vector<std::byte>& part) const {
  // The terms are taken from the latest to the oldest. A trim may have split the run of one.
  std::array<CarriedTerm, kTrimmedTermsMax> all{};
  size_t oldest = all.size();
  for (const auto* const runs : {&terms_, &trimmed_terms_}) {
    for (const TermRun& run : *runs | std::views::reverse) {
      const bool split = oldest != all.size() && all[oldest].term == run.term.value;
      if (split || oldest != 0) all[split ? oldest : --oldest] = {run.term.value, run.first.value};
    }
  }
  const auto latest = std::span(all).subspan(oldest);
  const CarriedTerms front{kTermsMark, static_cast<uint32_t>(latest.size())};
  part.append_range(std::as_bytes(std::span(&front, 1)));
  part.append_range(std::as_bytes(latest));
}

// Adds the terms that were trimmed before this replica began to read the log.
void LogState::take_over_terms(std::span<const std::byte> bytes) {
  CarriedTerms front{};
  if (bytes.size() < sizeof front) return;
  std::memcpy(&front, bytes.data(), sizeof front);
  bytes = bytes.subspan(sizeof front);
  if (front.mark != kTermsMark || bytes.size() / sizeof(CarriedTerm) < front.terms) return;
  for (size_t i = front.terms; i-- > 0;) {
    CarriedTerm carried{};
    std::memcpy(&carried, bytes.data() + i * sizeof carried, sizeof carried);
    const TermRun run{Term{carried.term}, Position{carried.first}};
    const TermRun oldest =
        trimmed_terms_.empty() ? TermRun{Term{}, trim_.position + 1} : trimmed_terms_.front();
    if (run.first >= oldest.first) continue;
    if (!trimmed_terms_.empty() && run.term == oldest.term) {
      trimmed_terms_.front() = run;
    } else if (trimmed_terms_.size() < kTrimmedTermsMax) {
      trimmed_terms_.insert(trimmed_terms_.begin(), run);
    }
  }
}

void LogState::trim(const Cursor& to) {
  if (to.position <= trim_.position) return;
  remember_terms(to.position);
  trim_ = to;
  publish_trim();
  while (views_.size() > 1 && views_[1].first <= to.position) views_.erase(views_.begin());
  auto keep = terms_.begin();
  while (keep + 1 < terms_.end() && (keep + 1)->first <= to.position + 1) ++keep;
  terms_.erase(terms_.begin(), keep);
  if (!terms_.empty()) {
    if (to.position == tail_.position) {
      terms_.clear();
    } else {
      terms_.front().first = std::max(terms_.front().first, to.position + 1);
    }
  }
}

Term LogState::term_at(Position p) const {
  if (p == trim_.position) return trim_.term;
  if (p < trim_.position || p > tail_.position) return Term{0};
  return term_in(terms_, p);
}

Term LogState::remembered_term_at(Position p) const {
  return p < trim_.position ? term_in(trimmed_terms_, p) : term_at(p);
}

Code LogState::find(Position p, Cursor& out) const {
  // Walks the headers from the nearest index slot at or below p, or else from the trim point.
  Cursor cursor = published_trim();
  if (p < cursor.position) return Code::trimmed;
  const Position slot_position{p.value / kIndexStride * kIndexStride};
  const IndexSlot& slot = index_[(p.value / kIndexStride) & index_mask_];
  if (slot_position > cursor.position &&
      slot.position.load(std::memory_order_acquire) == slot_position.value) {
    const Offset start{slot.start.load(std::memory_order_acquire)};
    cursor = {Position{slot_position.value - 1}, start, Term{}, 0};
  }
  while (cursor.position < p) {
    const EntryHeader header = load_header(ring_.at(cursor.end));
    if (!header_sound(header) || header.position != cursor.position.value + 1 ||
        header.offset_line != offset_line(cursor.end)) {
      return p <= trimmed() ? Code::trimmed : Code::damaged;
    }
    cursor = behind(header, cursor.end);
  }
  out = cursor;
  return Code::ok;
}

Result<Cursor> LogState::cursor_at(Position p) const {
  if (p < trim_.position) return fail(Code::trimmed, "position lies below the trim point");
  if (p > tail_.position) return fail(Code::not_yet, "position lies above the tail");
  if (p == tail_.position) return tail_;
  if (p == batch_tail_.position) return batch_tail_;
  Cursor cursor;
  if (const Code code = find(p, cursor); code != Code::ok) {
    return fail(code, formatted("no sound entry leads to position {}", p));
  }
  return cursor;
}

Code LogState::verified(const Cursor& cursor, EntryView& out) const {
  const Offset committed_end{bounds_.committed_end.load(std::memory_order_acquire)};
  const Step next = step(ring_, cursor, committed_end);
  if (next.reason != Break::none) {
    return cursor.position < trimmed() ? Code::trimmed : Code::damaged;
  }
  out.header = next.header;
  out.payload = payload(ring_, cursor.end, next.header);
  out.cursor = next.next;
  return Code::ok;
}

Code LogState::read(Position p, EntryView& out) const {
  if (p > committed()) return Code::not_yet;
  if (p <= trimmed()) return Code::trimmed;
  Cursor before;
  if (const Code code = find(Position{p.value - 1}, before); code != Code::ok) return code;
  // The chain alone proves that the entry at p follows, so its term need not be compared.
  before.term = Term{0};
  return verified(before, out);
}

Code LogState::read_next(const Cursor& cursor, EntryView& out) const {
  if (cursor.position >= committed()) return Code::not_yet;
  if (cursor.position < trimmed()) return Code::trimmed;
  return verified(cursor, out);
}

Code LogState::committed_term(Position p, Term& out) const {
  Cursor cursor;
  const Code code = committed_cursor(p, cursor);
  if (code == Code::ok) out = cursor.term;
  return code;
}

Code LogState::committed_cursor(Position p, Cursor& out) const {
  return p > committed() ? Code::not_yet : find(p, out);
}

Token witness_beyond(const Ring& ring, const Cursor& tail, Offset window_end) {
  Token highest;
  for (Offset at = tail.end; at + kHeaderBytes <= window_end; at = at + kEntryAlignBytes) {
    const EntryHeader header = load_header(ring.at(at));
    if (header.format != kEntryFormat || header.offset_line != offset_line(at) ||
        header.position <= tail.position.value || !header_sound(header)) {
      continue;
    }
    if (commit_hint(header) <= tail.position) continue;
    highest = {std::max(highest.term, Term{header.term}),
               std::max(highest.position, commit_hint(header))};
  }
  return highest;
}

Position committed_beyond(const Ring& ring, const Cursor& tail, Offset window_end) {
  return witness_beyond(ring, tail, window_end).position;
}

}  // namespace caisson::log
