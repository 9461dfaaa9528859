// SPDX-License-Identifier: BSD-3-Clause
// The end of a state transfer that lacks the state. It asks for the state piece by piece, and hands
// it to the application. For one thread.
#pragma once

#include <cstdint>

#include "core/engine/state/state_common.hpp"

namespace caisson::engine {

struct StateTargetOptions {
  uint64_t answer_within_ns = 500'000'000;
  uint32_t asks_max = 3;  // of one piece, before another source is tried
  // The same for a source that has given pieces, and is alive. No other one may have these bytes.
  uint32_t asks_in_copy_max = 16;
  uint64_t pause_min_ns = 50'000'000;
  uint64_t pause_max_ns = 5'000'000'000;
  uint64_t catch_up_ns = 2'000'000'000;  // the source keeps its entries for so long after the base
  uint32_t piece_bytes = 256u << 10;
  // So many questions may be open, so that both ends and the line work at once.
  uint32_t pieces_ahead = 4;
};

class StateTarget {
 public:
  StateTarget(StateLog& log, StateHook& hook, ReplicaId self, uint64_t seed, StateSend send,
              StatePace& pace, const StateTargetOptions& options = {});

  void take(const control::StateFrame& give, uint64_t now_ns);
  // A frame arrived that could not be read. It may have been the answer.
  void take_damaged(uint64_t now_ns);
  void turn(uint64_t now_ns);
  const StateReport& report() const { return report_; }

 private:
  bool engaged() const {
    return report_.phase == StatePhase::asking || report_.phase == StatePhase::copying;
  }
  void begin(uint64_t now_ns);
  void next_source(uint64_t now_ns, const Error& why);
  control::StateFrame frame_to(ReplicaId source, control::StateKind kind) const;
  void release_source();
  void ask(uint64_t now_ns);
  void ask_ahead(uint64_t now_ns);
  void send_ask(uint64_t now_ns);
  void ask_again(uint64_t now_ns, const Error& why);
  bool adopt(const control::StateFrame& give, uint64_t now_ns);
  void write(const control::StateFrame& give, uint64_t now_ns);
  void finish(uint64_t now_ns);
  void install(Position position);
  void pause(uint64_t now_ns, const Error& why);

  StateLog& log_;
  StateHook& hook_;
  const ReplicaId self_;
  const StateSend send_;
  StatePace& pace_;
  const StateTargetOptions options_;

  StateReport report_;
  uint64_t nonce_;            // of the questions to the present source
  uint64_t asked_bytes_ = 0;  // the end of the pieces that were asked for
  bool asked_ = false;
  bool resumed_ = false;  // and the source has not yet given the next piece
  uint32_t asks_ = 0;
  uint64_t asked_ns_ = 0;
  ReplicaSet untried_;  // sources
  uint64_t pause_ns_;
  uint64_t resume_ns_ = 0;
  uint64_t begun_ns_ = 0;  // when bytes began to flow without a break
  uint64_t begun_bytes_ = 0;
  uint64_t furthest_bytes_ = 0;  // of all attempts
  ReplicaId holder_;             // the source that keeps entries for this replica; 0: none
  uint64_t release_ns_ = 0;      // 0: the log has no base yet
};

}  // namespace caisson::engine
