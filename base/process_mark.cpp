// SPDX-License-Identifier: BSD-3-Clause
#include "base/process_mark.hpp"

#include <pthread.h>

namespace caisson {

constinit std::atomic<uint32_t> ProcessMark::forks_{0};

namespace {

// Runs before the program's global constructors, which may make handles.
[[gnu::constructor(101)]] void count_forks() {
  (void)pthread_atfork(nullptr, nullptr, ProcessMark::note_fork);
}

}  // namespace

}  // namespace caisson
