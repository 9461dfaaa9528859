// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/reports/queued_sink.hpp"

#include <spdlog/details/log_msg_buffer.h>

#include <condition_variable>
#include <deque>
#include <utility>

#include "base/own_thread.hpp"
#include "base/text.hpp"

namespace caisson::engine {

namespace {

constexpr size_t kQueuedLinesMax = 4096;
constexpr std::chrono::seconds kLastLinesWithin{2};

}  // namespace

struct QueuedSink::Queue {
  void run(spdlog::sinks::sink& sink) {
    for (std::unique_lock lock(mutex);; changed.notify_all()) {
      changed.wait(lock, [this] { return stop || !lines.empty(); });
      if (lines.empty()) return;
      const spdlog::details::log_msg& line = lines.front();
      const uint64_t lost = std::exchange(dropped, 0);
      lock.unlock();
      const bool written = write(sink, line, lost);
      lock.lock();
      if (!written) dropped += lost + 1;
      lines.pop_front();
    }
  }

  static bool write(spdlog::sinks::sink& sink, const spdlog::details::log_msg& line,
                    uint64_t lost) try {
    if (lost != 0) {
      sink.log({line.logger_name, spdlog::level::warn,
                formatted("{} lines were dropped, because the log file did not take them", lost)});
    }
    sink.log(line);
    sink.flush();
    return true;
  } catch (const spdlog::spdlog_ex&) {
    return false;
  }

  std::mutex mutex;  // guards the rest
  std::condition_variable changed;
  std::deque<spdlog::details::log_msg_buffer> lines;  // the first one is being written
  uint64_t dropped = 0;
  bool stop = false;
};

QueuedSink::QueuedSink(spdlog::sink_ptr inner)
    : queue_(std::make_shared<Queue>()),
      thread_(own_thread("caisson-lines",
                         [queue = queue_, sink = std::move(inner)] { queue->run(*sink); })) {}

bool QueuedSink::drain() {
  std::unique_lock lock(queue_->mutex);
  return queue_->changed.wait_for(lock, kLastLinesWithin, [this] { return queue_->lines.empty(); });
}

QueuedSink::~QueuedSink() {
  const bool written = drain();
  {
    const std::lock_guard lock(queue_->mutex);
    queue_->stop = true;
  }
  queue_->changed.notify_all();
  if (written) {
    thread_.join();
  } else {
    thread_.detach();
  }
}

void QueuedSink::sink_it_(const spdlog::details::log_msg& message) {
  const std::lock_guard lock(queue_->mutex);
  if (queue_->lines.size() < kQueuedLinesMax) {
    queue_->lines.emplace_back(message);
  } else {
    ++queue_->dropped;
  }
  queue_->changed.notify_all();
}

}  // namespace caisson::engine
