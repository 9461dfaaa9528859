// SPDX-License-Identifier: BSD-3-Clause
// Hands the lead to another voter. Appends wait until the hand-over has ended.
#pragma once

#include "core/replication/leader/followers.hpp"
#include "core/replication/leader/writer.hpp"

namespace caisson::replication {

class HandOver {
 public:
  HandOver(Context& context, Term term, const Followers& followers, Writer& writer)
      : c_(context), term_(term), followers_(followers), writer_(writer) {}

  // See Replica::hand_over().
  [[nodiscard]] Code begin(ReplicaId to, uint64_t now_ns);
  // For a leader that was removed from the voters: begins a hand-over to the next voter.
  void retire(uint64_t now_ns);
  bool under_way() const { return successor_.value != 0; }
  // Only while one is under way. Returns the work done.
  uint32_t poll(uint64_t now_ns);

 private:
  void appoint(ReplicaId successor, uint64_t now_ns);

  Context& c_;
  const Term term_;
  const Followers& followers_;
  Writer& writer_;
  ReplicaId successor_;
  ReplicaId appointed_;  // the last successor, also if its hand-over has lapsed
  uint64_t appointed_ns_ = 0;
  ReplicaId retired_to_;   // the last choice of retire()
  uint64_t until_ns_ = 0;  // then this leader takes appends again
  bool told_ = false;
};

}  // namespace caisson::replication
