// SPDX-License-Identifier: BSD-3-Clause
// The end of a state transfer that has the state. It answers questions one after the other. For one
// thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/engine/state/state_common.hpp"

namespace caisson::engine {

class StateSource {
 public:
  // `hook` null: every question is answered with unsupported.
  StateSource(StateLog& log, StateHook* hook, ReplicaId self, StateSend send);
  ~StateSource() { rest(); }

  // Returns the number of bytes that were given.
  size_t answer(const control::StateFrame& ask, uint64_t now_ns);
  void take_note(const control::StateFrame& note, uint64_t now_ns);
  // Releases the trim once no target needs it, and the snapshot after a while without a question.
  void keep(uint64_t now_ns);
  void rest();
  const StateReport& report() const { return report_; }

 private:
  static constexpr uint64_t kPatienceNs = 10'000'000'000;
  static constexpr uint64_t kInstallPatienceNs = 300'000'000'000;

  Result<void> open(const control::StateFrame& ask);
  Result<size_t> read(const control::StateFrame& ask);

  StateLog& log_;
  StateHook* const hook_;
  const ReplicaId self_;
  const StateSend send_;
  bool reading_ = false;
  uint64_t asked_ns_ = 0;
  std::map<ReplicaId, uint64_t> held_until_ns_;  // for each target
  std::vector<std::byte> piece_;
  StateReport report_;
};

}  // namespace caisson::engine
