// SPDX-License-Identifier: BSD-3-Clause
// The trims of a log with archives (R53). The user's trim is a time mark, which every replica
// obeys. The trim of the rings follows by itself, and only says what has left them.
#pragma once

#include <array>

#include "core/replication/leader/time_marker.hpp"
#include "core/replication/leader/trimmer.hpp"

namespace caisson::replication {

// Only for a leader that serves, and whose marker says archived().
class HistoryTrimmer {
 public:
  HistoryTrimmer(Context& context, Term term, Follower& own, const Followers& followers,
                 Trimmer& trimmer, TimeMarker& marker);

  // See Replica.
  [[nodiscard]] Code trim(Position p, ReplicaId* held_by);
  [[nodiscard]] Code ask_for_holds();
  Position trimmable() const;

  void on_answer(ReplicaId from, const control::Holds& answer);
  uint32_t poll(uint64_t now_ns);
  uint64_t due_ns() const;
  bool waits() const {
    return asking_ == Asking::due || asking_ == Asking::sent || wish_.value != 0;
  }

 private:
  // The question which holds the followers have.
  enum class Asking : uint8_t { no, due, sent, over };

  Trimmer::Holder holder() const;
  void ask(uint64_t now_ns);
  bool all_voters_archive() const;
  Position wanted_of_rings() const;
  uint32_t trim_rings();

  Context& c_;
  const Term term_;
  Follower& own_;
  const Followers& followers_;
  Trimmer& trimmer_;
  TimeMarker& marker_;
  Asking asking_ = Asking::no;
  uint64_t nonce_ = 0;
  uint64_t asked_ns_ = 0;
  uint64_t repeat_ns_ = 0;
  ReplicaSet silent_;
  ReplicaSet answered_;
  std::array<Position, kReplicaIdMax + 1> free_{};  // by the answers
  Position wish_;                                   // waits for its mark
  uint64_t rings_due_ns_ = 0;
  bool rings_put_off_ = false;  // by the last poll()
};

}  // namespace caisson::replication
