// SPDX-License-Identifier: BSD-3-Clause
// A node with the default pollers, which appends to whichever logs it leads.
#pragma once

#include <atomic>
#include <fstream>
#include <mutex>
#include <thread>

#include "bench/agents/agent.hpp"
#include "caisson/caisson.hpp"

namespace caisson::bench::agents {

class LogsNode {
 public:
  explicit LogsNode(EngineOptions node);
  ~LogsNode();
  Json answer(const Json& question);

 private:
  struct Receipt {
    size_t log = 0;
    uint64_t position = 0;
    uint64_t word = 0;  // the payload
  };

  Json arrange(const Json& leaders);
  Json measure(const Json& question);
  void trickle(const std::stop_token& stop, size_t index);
  std::vector<Receipt> receipts();
  Json serving() const;
  Json ends();
  Json compare(const Json& from, const Json& through);

  const EngineOptions node_;
  std::unique_ptr<Engine> engine_;
  std::vector<Log*> logs_;
  std::vector<std::atomic<uint64_t>> served_;  // the last term with an acknowledged append
  // A line for each acknowledged append, which outlives this process.
  const std::string receipts_path_;
  std::mutex receipts_mutex_;
  std::ofstream receipts_;
  std::vector<std::jthread> tricklers_;
};

}  // namespace caisson::bench::agents
