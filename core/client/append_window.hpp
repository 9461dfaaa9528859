// SPDX-License-Identifier: BSD-3-Clause
// The appends of one remote stream, from the call that makes them to their outcome. This class
// knows no connection and no clock. Each entry keeps its sequence number, however often it is sent
// (R30).
#pragma once

#include <deque>
#include <optional>

#include "core/client/byte_ring.hpp"
#include "core/client/client_protocol.hpp"
#include "core/client/handles.hpp"

namespace caisson::client {

class AppendWindow {
 public:
  using Payloads = std::span<const std::span<const std::byte>>;
  static constexpr uint32_t kEntriesMax = 1U << 16;

  explicit AppendWindow(uint32_t entries_max);
  // The stream goes on after `last`. Only while empty().
  void begin_after(uint64_t last) { first_ = unsent_ = sent_end_ = doubt_end_ = next_ = last + 1; }
  // The log holds the entries through `last`, and only compares them. Later ones wait for that.
  void compare_through(uint64_t last) { compared_end_ = last + 1; }

  // ---- The application ----
  // For an awaited append, the completions that the caller has not taken do not count.
  bool fits(size_t entries, bool is_awaited) const;
  // Without a tag, the completion goes to `awaited`.
  void add(Payloads payloads, const uint64_t* tag, const AppendOptions& options,
           uint64_t deadline_ns);
  std::deque<Completion> completed;
  std::optional<Completion> awaited;
  // Reports appends as timed_out. They are still sent, so that the stream has no gap.
  void expire(uint64_t now_ns);
  void expire_awaited();  // the same, before its deadline
  uint64_t next_deadline_ns() const { return deadline_ns_; }
  bool empty() const { return first_ == next_; }
  uint64_t size() const { return next_ - first_; }
  bool all_reported() const { return unreported_ == 0; }
  uint64_t first() const { return first_; }
  uint64_t last() const { return next_ - 1; }
  uint64_t acknowledged() const { return acknowledged_; }
  uint64_t sent_again() const { return sent_again_; }
  Token weakest() const { return weakest_; }  // the latest acknowledged entry, if it may be lost

  // ---- The connection ----
  // True if no answer is awaited, or a whole message waits.
  bool worth_sending() const;
  // The next message, without log and stream. Its payloads are `packed`, until the next add().
  // Empty: nothing may be sent now.
  std::optional<protocol::Append> next_message(std::string_view& packed);
  // The entries that were sent so far may arrive without an answer. They are all sent again.
  void rewind();
  // The code is ok, or a refusal. `led`: the term of the node that answers.
  void answer(const protocol::AppendOutcome& outcome, Term led);

  // ---- Refusals ----
  // Not ok: the oldest entry is refused with this code, and every entry that was sent is answered.
  Code refusal() const { return unanswered_ == 0 && refused_ == first_ ? refusal_ : Code::ok; }
  // The first code other than ok with which an append has ended while no call waited for it.
  Code unseen_refusal() const { return unseen_refusal_; }
  // True if an earlier connection may have put the oldest entry into the log, or still may.
  bool in_doubt() const { return first_ < doubt_end_; }
  // A new incarnation has shut out the earlier connections. The log holds the stream through
  // `last`.
  void settle(uint64_t last);
  // Ends all appends with `code`, and those in doubt with `doubt`. Their numbers are used again.
  void refuse_all(Code code, Code doubt);

 private:
  enum class Report : uint8_t { none, by_tag, to_caller };
  struct Slot {
    uint64_t tag = 0;
    uint64_t deadline_ns = 0;
    uint64_t at = 0;  // of its payload in bytes_; its name follows
    View view;
    uint32_t bytes = 0;
    uint16_t batch = 1;  // the entries of its batch from this one on
    uint8_t name_bytes = 0;
    Durability level = Durability::persisted;
    Report report = Report::none;
    bool resolved = false;
  };
  Slot& slot(uint64_t sequence) { return slots_[sequence & (slots_.size() - 1)]; }
  const Slot& slot(uint64_t sequence) const { return slots_[sequence & (slots_.size() - 1)]; }
  uint64_t message_end() const;
  void report(Slot& of, Code code, Token token);
  void refuse(Slot& of, Code code);
  void drop_resolved();

  const uint32_t entries_max_;
  std::vector<Slot> slots_;
  ByteRing bytes_;
  // Sequence numbers.
  uint64_t first_ = 1;      // the oldest entry that is not resolved
  uint64_t unsent_ = 1;     // the next one for this connection
  uint64_t sent_end_ = 1;   // entries before it were sent at least once …
  uint64_t doubt_end_ = 1;  // … and those before this one on an earlier connection
  uint64_t next_ = 1;
  uint64_t compared_end_ = 0;
  uint64_t refused_ = 0;  // the oldest one that this connection has refused; 0: none
  uint64_t acknowledged_ = 0;
  Code refusal_ = Code::ok;
  Code unseen_refusal_ = Code::ok;
  uint64_t unanswered_ = 0;
  uint64_t unreported_ = 0;
  uint64_t sent_again_ = 0;
  uint64_t deadline_ns_ = kNoDeadline;
  Token weakest_;
};

}  // namespace caisson::client
