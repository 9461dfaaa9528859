// SPDX-License-Identifier: BSD-3-Clause
// Starts DPDK once in a process, unless the application has, and runs all set-up and repair of
// ports on one thread. DPDK is never shut down, because it cannot start again.
#pragma once

#include <sys/types.h>

#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <string>

#include "caisson/options.hpp"
#include "transport/dpdk/machine.hpp"
#include "transport/dpdk/module/memif_keeper.hpp"

namespace caisson::transport::dpdk {

class Runtime {
 public:
  // The first call that reaches DPDK decides its options for the process. [any thread]
  static Result<Runtime*> start(const DpdkOptions& options);

  // Runs `job` on DPDK's thread, and waits for it. [any other thread]
  void call(const std::function<void()>& job);
  static Machine machine();

  // ---- Only on DPDK's thread ----
  MemifKeeper& memif() { return memif_; }
  // The thread calls look_after() of these ports about ten times a second.
  std::set<Port*>& ports() { return ports_; }
  // The errors that DPDK has logged during this job, or since the last call, as " (DPDK says: …)";
  // empty: none.
  std::string complaints();

 private:
  Result<void> initialise(const DpdkOptions& options);
  void run();
  void look_after_ports();
  static ssize_t note(void* self, const char* text, size_t bytes);

  std::mutex starting_;
  pid_t process_ = 0;                    // that has the thread; guarded by starting_
  std::optional<Result<void>> started_;  // guarded by starting_
  DpdkOptions started_with_;             // guarded by starting_
  std::mutex mutex_;
  std::condition_variable changed_;
  const std::function<void()>* job_ = nullptr;  // guarded by mutex_
  MemifKeeper memif_;
  std::set<Port*> ports_;
  std::chrono::steady_clock::time_point look_at_{};
  std::mutex noting_;
  std::string noted_;  // guarded by noting_
};

}  // namespace caisson::transport::dpdk
