// SPDX-License-Identifier: BSD-3-Clause
// The clients of a cluster in virtual machines. They run on this machine, and so do their
// histories, so that no fault of a guest touches the list of acknowledgements.
#pragma once

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <mutex>
#include <string>
#include <thread>

#include "tests/support/feeder.hpp"
#include "tests/vm/guest_cluster.hpp"

namespace caisson::test {

// A numbered line, and its place in the log.
struct LineAt {
  uint64_t position = 1;
  uint64_t line = 1;
};

// Reads the log from one replica after the other, linearizably, until it is stopped.
class GuestReader {
 public:
  GuestReader(const GuestCluster& cluster, std::string history);
  ~GuestReader() { stop(); }
  GuestReader(const GuestReader&) = delete;
  GuestReader& operator=(const GuestReader&) = delete;

  void stop();
  uint64_t reads() const { return reads_; }  // after stop()
  // The last line that it has read. It needs no earlier entry any more.
  LineAt reached() const;

 private:
  void run();

  const GuestCluster& cluster_;
  const std::string history_;
  uint64_t reads_ = 0;
  mutable std::mutex mutex_;
  LineAt reached_;  // guarded by mutex_
  std::atomic<bool> stop_{false};
  std::thread thread_;
};

// Appends numbered lines and reads while the machines fail, and judges the outcome.
class GuestLoad {
 public:
  explicit GuestLoad(const GuestCluster& cluster);

  // Waits until more appends have been committed. Fails at once if the appender has given up.
  void await_progress();
  // Stops the appender for as long as `work` takes.
  void rest_during(const std::function<void()>& work);
  // The position through which the log may be trimmed, because the reader's history has these
  // entries. The judgement no longer asks the replicas for them.
  uint64_t release_entries();
  // Tries to trim the log through release_entries(). From the first call on, await_progress() and
  // judge() do so, too, while they wait.
  void make_room();
  // Ends the load. Each replica must hold every line once, and caisson-check must accept the
  // histories.
  void judge();

 private:
  void expect_lines_on_each_replica(const std::string& history);

  const GuestCluster& cluster_;
  Scratch scratch_;
  const std::filesystem::path pipe_;
  Feeder feeder_;
  const std::string appends_;
  Background append_;
  const std::string reads_;
  GuestReader reader_;
  LineAt first_needed_;
  bool makes_room_ = false;
};

}  // namespace caisson::test
