// SPDX-License-Identifier: BSD-3-Clause
// Appends that the leader has taken and not yet resolved, which means that their outcome is not
// reported yet. Room for the usual load is reserved at construction, so that an append allocates no
// memory. Only many retries or results at once, or a step-down, may allocate.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <unordered_map>
#include <vector>

#include "base/invariant.hpp"
#include "base/plain_array.hpp"
#include "core/log/log_state.hpp"
#include "core/replication/replica.hpp"

namespace caisson::replication {

// How far a log has got for each durability level. Durability::persisted is reached at `committed`,
// because a commit needs a persisted quorum (P8).
struct LevelMarks {
  Offset replicated_end;
  Position committed;
  Offset all_end;
  Offset own_end;  // persisted by the leader itself
};

class AppendQueue {
 public:
  // `capacity`: appends of all levels; a power of two.
  explicit AppendQueue(uint32_t capacity, Touch touch = Touch::at_once);

  bool full() const { return waiting_ >= capacity_; }
  uint64_t waiting() const { return waiting_; }
  // Not for Durability::volatile_. Such an append is resolved at once, by push_ready().
  void push(Durability level, uint64_t tag, Position position, Offset end) {
    Fifo& fifo = level == Durability::persisted ? fifos_[index(Durability::persisted)]
                                                : fifos_[index(level)];
    ++waiting_;
    if (fifo.head == fifo.tail) {
      // The next append takes the first slot again, so that the same few lines stay in cache.
      fifo.head = fifo.tail = 0;
    } else if (Waiting& last = fifo.slots[(fifo.tail - 1) & mask_];
               level == Durability::persisted && last.follows_with(tag, position)) {
      ++last.count;
      return;
    }
    CAISSON_INVARIANT(fifo.tail - fifo.head <= mask_,
                      "an append takes no slot in which another one waits");
    fifo.slots[fifo.tail++ & mask_] = {tag, position.value, end.value};
  }

  // Adds appends at Durability::persisted with consecutive tags and positions.
  void push_run(uint64_t tag, Position position, uint32_t count) {
    push(Durability::persisted, tag, position, {});
    Fifo& fifo = fifos_[index(Durability::persisted)];
    fifo.slots[(fifo.tail - 1) & mask_].count += count - 1;
    waiting_ += count - 1;
  }

  // Adds a retry of an entry that is in the log, but has not reached the durability level of the
  // retry yet.
  void push_duplicate(Durability level, uint64_t tag, const Token& original, Offset end);
  // Adds an append that is resolved already.
  void push_ready(const Resolution& resolution) { ready_.push_back(resolution); }

  // If the append of this tag resolves as `ok`, it names `first`, and not its own entry (R49).
  void answer_with(uint64_t tag, const Token& first) { answers_[tag] = first; }

  size_t take(std::span<Resolution> out, const LevelMarks& marks, Term term);
  // Removes the append of this tag if it has reached its level, and no other append waits. Returns
  // its position, or 0.
  Position take_only(Durability level, uint64_t tag, const LevelMarks& marks) {
    if (waiting_ != 1 || level == Durability::volatile_) return {};
    Fifo& fifo = fifos_[index(level)];
    const Waiting& waiting = fifo.slots[fifo.head & mask_];
    if (fifo.head == fifo.tail || waiting.tag != tag || !reached(level, waiting, marks)) return {};
    ++fifo.head;
    waiting_ = 0;
    return Position{waiting.position};
  }

  // The leader has lost its term. Appends that have not reached their level end as `indefinite` for
  // now. The queue keeps them until the log of a later leader shows their final outcome (R13).
  void step_down(Term term, const LevelMarks& marks);

  // Resolves `indefinite` appends whose final outcome the committed entries of `state` show.
  void decide(const log::LogState& state);
  bool undecided() const { return !limbo_.empty(); }

  // Ends all waiting appends as `closed`.
  void close();

 private:
  // One append. For Durability::persisted, which depends on the position only, it may be a run of
  // appends with consecutive tags and positions.
  struct Waiting {
    uint64_t tag;
    uint64_t position;
    uint64_t end;
    uint64_t count = 1;
    bool follows_with(uint64_t next_tag, Position next) const {
      return tag + count == next_tag && position + count == next.value;
    }
    Waiting operator[](uint64_t i) const { return {tag + i, position + i, end}; }
  };
  struct Fifo {
    PlainArray<Waiting> slots;
    uint64_t head = 0;
    uint64_t tail = 0;
  };
  struct Duplicate {
    Durability level;
    Waiting waiting;
    Term term;  // of the original entry
  };
  struct Limbo {
    Durability level;
    uint64_t tag;
    Position position;
    Term term;
  };
  // Removes `count` appends of the first slot.
  void drop(Fifo& fifo, uint64_t count);
  void replace_answers(std::span<Resolution> resolved);
  static size_t index(Durability level) { return static_cast<size_t>(level) - 1; }
  static bool reached(Durability level, const Waiting& waiting, const LevelMarks& marks) {
    switch (level) {
      case Durability::volatile_: return true;
      case Durability::local: return waiting.end <= marks.own_end.value;
      case Durability::replicated: return waiting.end <= marks.replicated_end.value;
      case Durability::persisted: return waiting.position <= marks.committed.value;
      case Durability::all:
        return waiting.end <= marks.all_end.value && waiting.position <= marks.committed.value;
    }
    return false;
  }

  const uint64_t capacity_;
  const uint64_t mask_;
  uint64_t waiting_ = 0;
  std::array<Fifo, 4> fifos_;
  std::vector<Duplicate> duplicates_;
  std::vector<Resolution> ready_;
  size_t ready_taken_ = 0;
  std::vector<Limbo> limbo_;
  std::unordered_map<uint64_t, Token> answers_;  // by tag
};

}  // namespace caisson::replication
