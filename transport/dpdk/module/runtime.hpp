// SPDX-License-Identifier: BSD-3-Clause
// Starts DPDK once in a process, and runs all its set-up on one thread. The thread is needed
// because rte_eal_init pins its caller to a core. DPDK is never shut down, because it cannot start
// again.
#pragma once

#include <sys/types.h>

#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <string>

#include "caisson/options.hpp"
#include "transport/dpdk/module/memif_keeper.hpp"

namespace caisson::transport::dpdk {

class Runtime {
 public:
  // The first call that reaches DPDK decides its options for the process. [any thread]
  static Result<Runtime*> start(const DpdkOptions& options);

  // Runs `job` on DPDK's thread, and waits for it. [any other thread]
  void call(const std::function<void()>& job);
  // Only inside a job.
  MemifKeeper& memif() { return memif_; }
  // The errors that DPDK has logged during this job, as " (DPDK says: …)"; empty: none.
  std::string complaints();

 private:
  Result<void> initialise(const DpdkOptions& options);
  void run();
  static ssize_t note(void* self, const char* text, size_t bytes);

  std::mutex starting_;
  pid_t process_ = 0;                    // that has the thread; guarded by starting_
  std::optional<Result<void>> started_;  // guarded by starting_
  DpdkOptions started_with_;             // guarded by starting_
  std::mutex mutex_;
  std::condition_variable changed_;
  const std::function<void()>* job_ = nullptr;  // guarded by mutex_
  MemifKeeper memif_;
  std::mutex noting_;
  std::string noted_;  // guarded by noting_
};

}  // namespace caisson::transport::dpdk
