// SPDX-License-Identifier: BSD-3-Clause
// The term with which a log goes on after it was set back: by a restore, a takeover or a recovery.
// The lost replicas may have led in terms that the survivor never heard of, and their fencing
// tokens may live on. The new term therefore jumps over every term that they can have reached
// (R65).
#pragma once

#include <cstdint>

#include "caisson/types.hpp"

namespace caisson::replication {

// The most by which one election raises the term: up to 2^16 rounds of 2^8 (Election::seal).
inline constexpr uint64_t kTermStepMax = uint64_t{1} << 24;
// A jump leaves out the terms of 4,096 elections, beyond all terms that are known.
inline constexpr uint64_t kTermJump = kTermStepMax << 12;
// The highest term that an operator may name. Elections can go on for centuries above it.
inline constexpr Term kNamedTermMax{uint64_t{1} << 62};

constexpr Term jump_over(Term known) { return Term{known.value + kTermJump}; }

// The term that a log would have now after one election in each second since 2026-01-01. Jumps
// count it as known, so a later jump ends higher also if it knows nothing of an earlier one.
constexpr Term term_by_clock(int64_t unix_s) {
  constexpr int64_t kEpochS = 1'767'225'600;
  return Term{unix_s > kEpochS ? static_cast<uint64_t>(unix_s - kEpochS) * kTermStepMax : 0};
}

}  // namespace caisson::replication
