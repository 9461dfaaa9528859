// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/entry_wait.hpp"

#include <algorithm>
#include <vector>

#include "base/deadline.hpp"

namespace caisson::client {

namespace {

// Each wait is short, because the log of a later leader may never reach the position.
constexpr uint64_t kEntryLookNs = 200'000'000;

// Judges `entry` by any committed entry. Terms never fall along a log, and the leader of a term
// gives each position to one entry (P14). trimmed: only the entry at its position can tell.
Code fate_by(Token committed, Token entry) {
  if (committed.position < entry.position)
    return committed.term > entry.term ? Code::not_appended : Code::not_yet;
  if (committed.term == entry.term) return Code::ok;
  const bool proves_loss = committed.position == entry.position || committed.term < entry.term;
  return proves_loss && committed.term != Term{} ? Code::not_appended : Code::trimmed;
}

// An archive may still hold the position.
Code fate_by_reading(engine::AnyLog& log, Token entry) {
  std::vector<std::byte> payload;
  Token held;
  const Code code = log.read(entry.position, payload, &held);
  if (code != Code::ok && code != Code::not_found) return code;
  return held == entry ? Code::ok : Code::not_appended;
}

}  // namespace

Code await_entry(engine::AnyLog& log, Token entry, uint64_t deadline_ns) {
  // An append that was not acknowledged has no token, and must not pass for a durable one.
  if (entry.position == Position{}) return Code::invalid;
  // Only the repeat of an append that is committed gets a token without a term.
  if (entry.term == Term{}) return log.wait_for(entry.position, time_left_ns(deadline_ns));
  for (;;) {
    const auto near =
        log.await_near(entry.position, std::min(kEntryLookNs, time_left_ns(deadline_ns)));
    const Code code = near ? fate_by(*near, entry) : near.error().code;
    if (code == Code::trimmed) return fate_by_reading(log, entry);
    if (code != Code::not_yet && code != Code::timed_out && code != Code::no_quorum) return code;
    if (has_passed(deadline_ns)) return Code::timed_out;
  }
}

}  // namespace caisson::client
