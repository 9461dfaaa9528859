// SPDX-License-Identifier: BSD-3-Clause
// Writes log lines to a pipe or terminal that may not be read, such as a stopped pager, or a
// collector of logs that hangs. The housekeeper must not wait for it, because it also keeps marks
// and certificates, and a node must end when it is told to. Lines that find no room are dropped,
// and counted.
#pragma once

#include <spdlog/sinks/base_sink.h>

#include <cstdint>
#include <mutex>
#include <string_view>

namespace caisson::engine {

class PatientSink final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  explicit PatientSink(int fd) : fd_(fd) {}

 private:
  void sink_it_(const spdlog::details::log_msg& message) override;
  void flush_() override {}
  bool put(std::string_view text, int patience_ms);

  const int fd_;
  uint64_t dropped_ = 0;  // since the last line that was written
};

}  // namespace caisson::engine
