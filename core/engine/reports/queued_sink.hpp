// SPDX-License-Identifier: BSD-3-Clause
// Passes log lines to a thread of their own, because the disk of a log file may hang (R70). The
// threads that log also answer peers and clients. Lines that find no room are dropped, and counted.
#pragma once

#include <spdlog/sinks/base_sink.h>

#include <memory>
#include <mutex>
#include <thread>

namespace caisson::engine {

class QueuedSink final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  // Throws std::system_error if the process may have no more threads.
  explicit QueuedSink(spdlog::sink_ptr inner);
  ~QueuedSink() override;
  QueuedSink(const QueuedSink&) = delete;
  QueuedSink& operator=(const QueuedSink&) = delete;

  // Waits a little for the lines so far. False: some are left.
  bool drain();

 private:
  struct Queue;
  void sink_it_(const spdlog::details::log_msg& message) override;
  void flush_() override {}

  const std::shared_ptr<Queue> queue_;  // a thread that hangs outlives this object
  std::thread thread_;
};

}  // namespace caisson::engine
