// SPDX-License-Identifier: BSD-3-Clause
// Counts the system calls of the engines in this program, and gives their disks faults.
#pragma once

#include <atomic>
#include <string>

#include "tests/client/served_cluster.hpp"

namespace caisson::engine_test {

struct Kernel {
  std::atomic<uint64_t> sends{0};
  std::atomic<uint64_t> connects{0};
  std::atomic<uint64_t> region_flushes{0};
  std::atomic<uint32_t> flush_us{0};  // not 0: a sleep takes the place of each flush
  std::atomic<bool> refuses_direct{false};
};
extern Kernel g_kernel;

// While it lives, reads and flushes hang for all files whose path contains `part`.
class HungFiles {
 public:
  explicit HungFiles(const std::string& part);
  ~HungFiles();
  static bool hold_a_call();
};

// As `cluster init` makes it. The logs are "main", "log-1" and so on.
Shape on_disks(size_t logs);

}  // namespace caisson::engine_test
