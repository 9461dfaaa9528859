// SPDX-License-Identifier: BSD-3-Clause
// The counts of the mock adapter, for a program that links it.
#pragma once

#include <cstdint>

namespace caisson::mock {

struct Counts {
  uint64_t doorbells = 0;  // calls of ibv_post_send()
  uint64_t requests = 0;
  uint64_t inline_requests = 0;
  uint64_t completions = 0;
  uint64_t polls = 0;  // calls of ibv_poll_cq()
  // Frames of RoCE v2 over IPv4 with an MTU of 4096, without preamble and gap.
  uint64_t bytes_out = 0;
  uint64_t bytes_back = 0;
};

// Adds this thread's calls to `counts` from now on; null: to none. The adapter does the work of
// these calls in functions named *uncounted*, so that callgrind can leave it out.
void count_into(Counts* counts);

}  // namespace caisson::mock
