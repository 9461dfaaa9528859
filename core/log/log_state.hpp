// SPDX-License-Identifier: BSD-3-Clause
// The state of a replica's log: tail, commit mark, trim point, the offset and term of each
// position, and the stream table. The owner thread writes it. Any thread may use the part marked
// [any thread].
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "base/invariant.hpp"
#include "caisson/types.hpp"
#include "core/log/format_level.hpp"
#include "core/log/name_table.hpp"
#include "core/log/ring.hpp"
#include "core/log/stream_table.hpp"
#include "core/log/time_marks.hpp"
#include "core/log/view_format.hpp"

namespace caisson::log {

// A term's first position; see control::Epoch for the wire form.
struct TermRun {
  Term term;
  Position first;
};

struct EntryView {
  EntryHeader header{};
  std::span<const std::byte> payload;  // in the ring
  Cursor cursor;                       // after this entry: pass it to read_next
};

// The result of LogState::take_on().
struct Scan {
  Break reason = Break::none;  // why the scan ended; none: at one of its limits
  Position hinted;             // the highest commit mark in the headers of the added entries
  uint32_t entries = 0;        // that were added
};

class LogState {
 public:
  LogState(const LogIdentity& identity, Ring ring, uint32_t streams_max, uint32_t stream_window);

  // ---- Owner thread ----
  // Forgets all entries. The log then begins after `trim`, where `view` is in force.
  void reset(const Cursor& trim, const ViewRun& view = {});

  // The entry whose header was judged sound at tail().end joins the log. payload_crc is used only
  // for entries of a client.
  void extend(const EntryHeader& header, const Cursor& next, uint32_t payload_crc) {
    CAISSON_INVARIANT(next.position == tail_.position + 1,
                      "entries join the log one after the other");
    if (header.term != tail_.term.value || terms_.empty()) [[unlikely]] {
      CAISSON_INVARIANT(header.term >= tail_.term.value, "terms never fall along a log (P14)");
      terms_.push_back({Term{header.term}, Position{header.position}});
    }
    if (header.kind != static_cast<uint8_t>(Kind::data)) [[unlikely]] {
      take_own(EntryHeader(header));
    } else if (header.client != 0) {
      streams_.apply(header, payload_crc);
    }
    if (next.position.value % kIndexStride == 0) remember(next.position, tail_.end);
    move(tail_, next);
    if ((header.flags & kFlagBatchEnd) != 0) move(batch_tail_, next);
  }

  // As extend(), for a mirror. Of caisson's own entries, it heeds only time marks.
  void extend_copy(const EntryHeader& header, const Cursor& next);

  // Adds the entries after the tail that continue the chain: at most `entries_max`, and none of a
  // later term than `term_max`. It stops after the entry that reaches `enough`. Only reads the
  // ring.
  Scan take_on(uint32_t entries_max = UINT32_MAX, Term term_max = Term{UINT64_MAX},
               Offset enough = Offset{UINT64_MAX});

  // Removes all entries after `keep` from the log. keep.position >= committed().
  void truncate(const Cursor& keep);

  // Commits through p, a batch end at or below the tail. Never goes back.
  void commit(Position p, Offset end);

  // Trims through `to`, a committed entry's cursor.
  void trim(const Cursor& to);

  const Cursor& tail() const { return tail_; }
  const Cursor& batch_tail() const { return batch_tail_; }  // the last batch end (P10)
  const Cursor& trim_cursor() const { return trim_; }
  const std::vector<TermRun>& terms() const { return terms_; }
  Term term_at(Position p) const;  // 0 if not held
  // The same, and also for the entries of the last kTrimmedTermsMax terms before the trim point.
  Term remembered_term_at(Position p) const;
  static constexpr size_t kTrimmedTermsMax = 64;
  // Adds the latest of all these terms to the last part with streams of a checkpoint.
  void carry_terms(std::vector<std::byte>& part) const;
  // Views, ascending: the one in force at the trim point, and every later one. A view is in force
  // as soon as its entry is in the log, committed or not.
  const std::vector<ViewRun>& views() const { return views_; }
  const Membership& membership() const { return views_.back().membership; }
  Position view_position() const { return views_.back().first; }
  const ViewRun& view_at(Position p) const;  // p >= the trim point
  // All voters of the views that may still turn out to be in force: the last committed one, and
  // every later one.
  ReplicaSet possible_voters() const;
  // Cursor after the entry at p, trim <= p <= tail; reads only headers.
  Result<Cursor> cursor_at(Position p) const;
  // The first position of the last committed checkpoint; 0: none. All entries below it may be
  // trimmed without a loss for the stream table.
  Position checkpoint() const { return checkpoint_; }
  bool checkpoint_pending() const { return pending_last_ != kNoPosition; }
  StreamTable& streams() { return streams_; }
  const StreamTable& streams() const { return streams_; }
  NameTable& names() { return names_; }
  const NameTable& names() const { return names_; }
  TimeMarks& time_marks() { return time_marks_; }
  const TimeMarks& time_marks() const { return time_marks_; }
  const Ring& ring() const { return ring_; }
  Offset window_end() const { return trim_.end + ring_.bytes(); }
  // The format level becomes `level`, unless it is higher already.
  void raise_format_level(uint32_t level) {
    format_level_.store(std::max(level, format_level()), std::memory_order_release);
  }

  // ---- [any thread] ----
  // The formats up to this level may be used (P28). No release below the level opens this
  // replica's files, nor those of any replica to which it writes as a leader. It never falls.
  uint32_t format_level() const { return format_level_.load(std::memory_order_acquire); }
  Position committed() const { return Position{committed_.load(std::memory_order_acquire)}; }
  // End of the entry at committed(), or of a later one.
  Offset committed_end() const {
    return Offset{bounds_.committed_end.load(std::memory_order_acquire)};
  }
  // All bytes between these two offsets were committed in this ring. Those below the trim point may
  // have been overwritten since. A reader looks at `based_end` after its copy, and verifies the
  // copy.
  struct Bounds {
    std::atomic<uint64_t> committed_end{0};
    std::atomic<uint64_t> based_end{0};  // of the last reset()
  };
  const Bounds& bounds() const { return bounds_; }
  Position trimmed() const { return Position{trimmed_.load(std::memory_order_acquire)}; }
  Cursor published_trim() const;  // the same with its cursor

  // Finds and verifies the committed entry at p. The view points into the ring and is good for as
  // long as trimmed() < p; a caller that copies must check trimmed() again after the copy. trimmed,
  // not_yet, damaged: the bytes there do not hold what was committed.
  Code read(Position p, EntryView& out) const;
  // The entry after `cursor`, a cursor got from read() or read_next(). Same results as read().
  Code read_next(const Cursor& cursor, EntryView& out) const;
  // The term of the committed entry at p, which may also be the trim point. Same results as read().
  Code committed_term(Position p, Term& out) const;
  Code committed_cursor(Position p, Cursor& out) const;  // the same for the place after it

 private:
  friend class RunWriter;
  static constexpr Position kNoPosition{UINT64_MAX};
  static constexpr uint64_t kIndexStride = 16;  // positions between two index slots
  struct IndexSlot {
    std::atomic<uint64_t> position{0};
    std::atomic<uint64_t> start{0};  // offset of the entry at `position`
  };
  // Copies field by field, because reading `from` in larger pieces than it was just written in
  // would stall.
  static void move(Cursor& to, const Cursor& from) {
    to.position = from.position;
    to.end = from.end;
    to.term = from.term;
    to.chain = from.chain;
  }
  uint32_t take_on_run(uint32_t entries_max, Offset enough, Position& hinted);
  void take_own(const EntryHeader& header);
  void open_session(const EntryHeader& header);
  void open_receipt(const EntryHeader& header);
  void open_name(const EntryHeader& header);
  void open_repeat(const EntryHeader& header);
  void open_view(const EntryHeader& header);
  void open_noop(const EntryHeader& header);
  void open_checkpoint(const EntryHeader& header);
  void settle_checkpoint();
  void remember(Position p, Offset start);
  void remember_terms(Position through);
  void take_over_terms(std::span<const std::byte> bytes);
  void publish_trim();
  Code find(Position p, Cursor& out) const;
  Code verified(const Cursor& cursor, EntryView& out) const;

  const Ring ring_;
  const uint64_t index_mask_;
  const std::unique_ptr<IndexSlot[]> index_;
  Cursor tail_;
  Cursor batch_tail_;
  Cursor trim_;
  std::vector<TermRun> terms_;
  std::vector<TermRun> trimmed_terms_;
  std::vector<ViewRun> views_;
  Position checkpoint_;
  Position pending_first_;  // of a checkpoint that is not committed yet
  Position pending_last_ = kNoPosition;
  StreamTable streams_;
  std::atomic<uint64_t> committed_{0};
  Bounds bounds_;
  std::atomic<uint64_t> trimmed_{0};
  std::atomic<uint64_t> trim_turn_{0};     // odd while the words below change
  std::atomic<uint64_t> trim_words_[3]{};  // end, term, chain of the trim cursor
  NameTable names_;
  TimeMarks time_marks_;
  std::atomic<uint32_t> format_level_{kFormatLevelMin};
};

// The commit mark in `header`, from when the entry was written; 0 if it has none.
inline Position commit_hint(const EntryHeader& header) {
  if (header.commit_lag == kCommitLagUnknown || header.commit_lag > header.position) return {};
  return Position{header.position - header.commit_lag};
}

// Finds out whether a scan that ended at `tail` has met damage rather than the end of the log
// (P16). Returns the highest commit mark in the sound headers after the tail, if that lies after
// the tail, too: entries up to there were committed. 0: no header shows damage.
Position committed_beyond(const Ring& ring, const Cursor& tail, Offset window_end);
// The same, with the highest term of the headers that say so.
Token witness_beyond(const Ring& ring, const Cursor& tail, Offset window_end);

}  // namespace caisson::log
