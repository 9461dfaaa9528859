// SPDX-License-Identifier: BSD-3-Clause
// A test waits for a state, and a deadline only ends a wait that has failed. CAISSON_TEST_SLOWNESS
// multiplies every such deadline, for a slow or busy machine.
#pragma once

#include <algorithm>
#include <cstdlib>

namespace caisson::test {

// `deadline`: a number in any unit, or a duration.
template <class Time>
Time patient(Time deadline) {
  const char* const factor = std::getenv("CAISSON_TEST_SLOWNESS");
  const long slowness = factor != nullptr ? std::strtol(factor, nullptr, 10) : 1;
  return deadline * static_cast<unsigned>(std::max(1L, slowness));
}

}  // namespace caisson::test
