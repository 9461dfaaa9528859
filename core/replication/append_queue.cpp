// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/append_queue.hpp"

#include <algorithm>

#include "base/invariant.hpp"

namespace caisson::replication {

namespace {

// The most common level comes first.
constexpr std::array kWaitingLevels{Durability::persisted, Durability::replicated,
                                    Durability::local, Durability::all};

}  // namespace

static_assert(static_cast<int>(Durability::local) == 1);
static_assert(static_cast<int>(Durability::all) == 4);

AppendQueue::AppendQueue(uint32_t capacity, Touch touch)
    : capacity_(capacity), mask_(capacity - 1) {
  for (Fifo& fifo : fifos_) fifo.slots = {capacity, touch};
  duplicates_.reserve(64);
  ready_.reserve(1024);
}

void AppendQueue::push_duplicate(Durability level, uint64_t tag, const Token& original,
                                 Offset end) {
  duplicates_.push_back({level, {tag, original.position.value, end.value}, original.term});
}

inline void AppendQueue::drop(Fifo& fifo, uint64_t count) {
  Waiting& first = fifo.slots[fifo.head & mask_];
  CAISSON_INVARIANT(count <= waiting_, "each append is resolved once");
  waiting_ -= count;
  if (count == first.count) {
    ++fifo.head;
    return;
  }
  first.tag += count;
  first.position += count;
  first.count -= count;
}

size_t AppendQueue::take(std::span<Resolution> out, const LevelMarks& marks, Term term) {
  size_t count = 0;
  while (ready_taken_ < ready_.size() && count < out.size()) out[count++] = ready_[ready_taken_++];
  if (ready_taken_ == ready_.size() && ready_taken_ > 0) {
    ready_.clear();
    ready_taken_ = 0;
  }
  if (waiting_ > 0) {
    for (const Durability level : kWaitingLevels) {
      Fifo& fifo = fifos_[index(level)];
      while (fifo.head != fifo.tail && count < out.size()) {
        Waiting& waiting = fifo.slots[fifo.head & mask_];
        if (!reached(level, waiting, marks)) break;
        uint64_t n = 1;
        if (waiting.count > 1 && answers_.empty()) {
          n = std::min(waiting.count, marks.committed.value - waiting.position + 1);
        }
        out[count++] = {waiting.tag, Code::ok, Position{waiting.position}, term,
                        static_cast<uint32_t>(n)};
        drop(fifo, n);
      }
    }
  }
  for (size_t i = 0; i < duplicates_.size() && count < out.size();) {
    const Duplicate duplicate = duplicates_[i];
    if (!reached(duplicate.level, duplicate.waiting, marks)) {
      ++i;
      continue;
    }
    out[count++] = {duplicate.waiting.tag, Code::ok, Position{duplicate.waiting.position},
                    duplicate.term};
    duplicates_.erase(duplicates_.begin() + static_cast<std::ptrdiff_t>(i));
  }
  if (!answers_.empty()) [[unlikely]]
    replace_answers(out.first(count));
  return count;
}

void AppendQueue::replace_answers(std::span<Resolution> resolved) {
  for (Resolution& each : resolved) {
    const auto answer = answers_.find(each.tag);
    if (answer == answers_.end() || each.code == Code::indefinite) continue;
    if (each.code == Code::ok) {
      each.position = answer->second.position;
      each.term = answer->second.term;
    }
    answers_.erase(answer);
  }
}

void AppendQueue::step_down(Term term, const LevelMarks& marks) {
  const auto resolve = [&](Durability level, const Waiting& waiting) {
    if (reached(level, waiting, marks)) {
      ready_.push_back({waiting.tag, Code::ok, Position{waiting.position}, term});
      return;
    }
    ready_.push_back({waiting.tag, Code::indefinite, {}, term});
    limbo_.push_back({level, waiting.tag, Position{waiting.position}, term});
  };
  for (const Durability level : kWaitingLevels) {
    Fifo& fifo = fifos_[index(level)];
    for (; fifo.head != fifo.tail; ++fifo.head) {
      const Waiting& run = fifo.slots[fifo.head & mask_];
      for (uint64_t i = 0; i < run.count; ++i) resolve(level, run[i]);
    }
  }
  waiting_ = 0;
  // The client repeats a retry at the next leader, whose stream table knows the original entry.
  for (const Duplicate& duplicate : duplicates_) {
    ready_.push_back({duplicate.waiting.tag, Code::not_leader, {}, term});
  }
  duplicates_.clear();
}

void AppendQueue::decide(const log::LogState& state) {
  const Position committed = state.committed();
  const Term newest = state.term_at(committed);
  std::erase_if(limbo_, [&](const Limbo& limbo) {
    if (limbo.position <= committed) {
      const Term there = state.term_at(limbo.position);  // 0: trimmed since
      const bool mine = there == limbo.term;
      // The outcome is unknown if the entry was trimmed, or if *every* voter had to persist it,
      // because a commit proves only a quorum. The client has to repeat the append at the new
      // leader, whose stream table knows the entry.
      const bool unknown = there == Term{0} || (mine && limbo.level == Durability::all);
      const Code code = unknown ? Code::not_leader : mine ? Code::ok : Code::not_appended;
      ready_.push_back({limbo.tag, code, mine ? limbo.position : Position{}, limbo.term});
      return true;
    }
    // Terms only grow along a log. An entry of this older term can no longer follow the committed
    // one, so it is lost.
    if (newest > limbo.term) {
      ready_.push_back({limbo.tag, Code::not_appended, {}, limbo.term});
      return true;
    }
    return false;
  });
}

void AppendQueue::close() {
  for (Fifo& fifo : fifos_) {
    for (; fifo.head != fifo.tail; ++fifo.head) {
      const Waiting& run = fifo.slots[fifo.head & mask_];
      for (uint64_t i = 0; i < run.count; ++i) {
        ready_.push_back({run.tag + i, Code::closed, {}, Term{0}});
      }
    }
  }
  waiting_ = 0;
  for (const Duplicate& duplicate : duplicates_) {
    ready_.push_back({duplicate.waiting.tag, Code::closed, {}, Term{0}});
  }
  for (const Limbo& limbo : limbo_) ready_.push_back({limbo.tag, Code::closed, {}, Term{0}});
  duplicates_.clear();
  limbo_.clear();
}

}  // namespace caisson::replication
