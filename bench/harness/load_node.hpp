// SPDX-License-Identifier: BSD-3-Clause
// A node process with its own load. An application in each replica's process appends whenever that
// replica leads, and notes when the first append of each term was acknowledged. So a failover is
// timed without the waits of a network client.
#pragma once

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <string_view>

#include "caisson/types.hpp"

namespace caisson::bench {

// Hidden command of the program: `caisson-bench load-node CONFIG CELLS`.
inline constexpr std::string_view kLoadCommand = "load-node";

// The state of a loaded node, in a file that the node and the benchmark map. Times:
// CLOCK_MONOTONIC, which all processes of a machine share.
struct LoadCells {
  std::atomic<uint64_t> term;          // of the latest append acknowledged here
  std::atomic<uint64_t> first_ack_ns;  // time of the first one of that term; written before `term`
  std::atomic<uint64_t> acknowledged;  // appends, in all terms
  std::atomic<uint64_t> last_ack_ns;
  // Written by the benchmark: the replica that is to lead. The leader hands over and sets this back
  // to 0, after it has written when it asked and with which result.
  std::atomic<uint64_t> successor;
  std::atomic<uint64_t> handed_over_ns;
  std::atomic<uint64_t> hand_over_code;
  // Written by the benchmark: while it is not 0, the node appends nothing.
  std::atomic<uint64_t> paused;
  std::atomic<uint64_t> pauses;  // that the load has begun
  // Duration of the first append after the last pause, and of the next one; 0: not known yet.
  std::atomic<uint64_t> woken_append_ns;
  std::atomic<uint64_t> next_append_ns;
};

class MappedCells {
 public:
  static Result<std::unique_ptr<MappedCells>> open(const std::filesystem::path& path);
  ~MappedCells();
  MappedCells(const MappedCells&) = delete;
  MappedCells& operator=(const MappedCells&) = delete;
  LoadCells& operator*() { return *cells_; }
  LoadCells* operator->() { return cells_; }

 private:
  explicit MappedCells(LoadCells* cells) : cells_(cells) {}
  LoadCells* cells_;
};

// Runs until SIGTERM. Returns an exit code.
int run_load_node(const std::string& configuration, const std::string& cells);

}  // namespace caisson::bench
