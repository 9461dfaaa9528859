// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/readers/continuity.hpp"

#include <algorithm>

#include "core/feed/copies.hpp"
#include "core/threads/clock.hpp"

namespace caisson::engine {

namespace {

// The time that a leader has for its proof, and the least time between two questions.
constexpr uint64_t kEndQuestionNs = 250'000'000;

}  // namespace

Token committed_near(const log::LogState& state, Position position) {
  position = std::min(position, state.committed());
  log::Cursor found;
  const Code code = state.committed_cursor(position, found);
  if (code == Code::trimmed) found = state.published_trim();
  if (code != Code::ok && code != Code::trimmed) return {Term{}, position};
  return {found.term, found.position};
}

// Term and position identify an entry, and all entries before it (P14).
Code Continuity::examine(ReadableLog& log) {
  const log::Cursor newest = feed::newest_of(log.state());
  if (seen_.position > log.state().committed()) {
    const bool passed_by = seen_.term != Term{} && feed::passed_by(seen_.term, newest);
    return passed_by ? verdict_ = Code::set_back : ask_for_the_end(log);
  }
  Term held;
  Code code = log.state().committed_term(seen_.position, held);
  if (code == Code::trimmed) {
    log::EntryView entry;
    code = log.entries(seen_.position).peek(entry);
    held = entry.cursor.term;
  }
  // A reader that needs trimmed entries gets `trimmed` from its read.
  if (code == Code::trimmed) return verdict_ = Code::ok;
  if (code != Code::ok) return code;
  if (seen_.term == Term{}) seen_.term = held;
  return verdict_ = held == seen_.term ? Code::ok : Code::set_back;
}

// A shorter log may only be behind, also that of a deposed leader. But the entry was committed
// before this question, so a read point below it proves that the entry is lost.
Code Continuity::ask_for_the_end(ReadableLog& log) {
  if (lost_ == nullptr) lost_ = std::make_shared<std::atomic<bool>>();
  if (lost_->load()) return verdict_ = Code::set_back;
  const uint64_t now_ns = threads::FastClock::instance().now_ns();
  if (now_ns < ask_ns_) return Code::not_yet;
  ask_ns_ = now_ns + kEndQuestionNs;
  log.ask_for_end(kEndQuestionNs, [lost = lost_, seen = seen_.position](Position end) {
    if (end < seen) lost->store(true);
  });
  return Code::not_yet;
}

}  // namespace caisson::engine
