// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/continuity.hpp"

#include "core/threads/clock.hpp"

namespace caisson::engine {

namespace {

// The time that a leader has for its proof, and the least time between two questions.
constexpr uint64_t kEndQuestionNs = 250'000'000;

}  // namespace

// Term and position identify an entry, and all entries before it (P14).
Code Continuity::examine(LogImpl& log) {
  Term held;
  const Code code = log.committed_term(seen_.position, held);
  if (code == Code::not_yet) return ask_for_the_end(log);
  // A reader that needs trimmed entries gets `trimmed` from its read.
  if (code == Code::trimmed) return verdict_ = Code::ok;
  if (code != Code::ok) return code;
  if (seen_.term == Term{}) seen_.term = held;
  return verdict_ = held == seen_.term ? Code::ok : Code::set_back;
}

// A shorter log may only be behind, also that of a deposed leader. But the entry was committed
// before this question, so a read point below it proves that the entry is lost.
Code Continuity::ask_for_the_end(LogImpl& log) {
  if (answer_ != nullptr) {
    if (!answer_->here.load(std::memory_order_acquire)) return Code::not_yet;
    const replication::ReadPoint point = std::exchange(answer_, nullptr)->point;
    if (point.code == Code::ok && point.position < seen_.position) return verdict_ = Code::set_back;
  }
  const uint64_t now_ns = Clock::instance().now_ns();
  if (now_ns < ask_ns_) return Code::not_yet;
  ask_ns_ = now_ns + kEndQuestionNs;
  answer_ = std::make_shared<Answer>();
  log.read_point(ReadPath::leader, kEndQuestionNs,
                 [answer = answer_](const replication::ReadPoint& point) {
                   answer->point = point;
                   answer->here.store(true, std::memory_order_release);
                 });
  return Code::not_yet;
}

}  // namespace caisson::engine
