// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/reports/patient_sink.hpp"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <string>

#include "base/text.hpp"

namespace caisson::engine {

namespace {

// A line waits this long for room, so that a reader that is only busy gets every line.
constexpr int kPatienceMs = 200;

}  // namespace

// A pipe that poll() calls writable takes PIPE_BUF bytes without waiting, whatever its flags.
bool PatientSink::put(std::string_view text, int patience_ms) {
  while (!text.empty()) {
    pollfd room{fd_, POLLOUT, 0};
    const int ready = ::poll(&room, 1, patience_ms);
    if (ready < 0 && errno == EINTR) continue;
    if (ready <= 0 || (room.revents & POLLOUT) == 0) return false;
    const ssize_t n = ::write(fd_, text.data(), std::min<size_t>(text.size(), PIPE_BUF));
    if (n < 0 && errno != EINTR && errno != EAGAIN) return false;
    if (n > 0) text.remove_prefix(static_cast<size_t>(n));
  }
  return true;
}

void PatientSink::sink_it_(const spdlog::details::log_msg& message) {
  spdlog::memory_buf_t text;
  if (dropped_ != 0) {
    const std::string note =
        formatted("{} lines of the log were dropped, because they were not read\n", dropped_);
    text.append(note.data(), note.data() + note.size());
  }
  formatter_->format(message, text);
  // After a dropped line, the next ones do not wait for room, until one of them is written.
  if (put({text.data(), text.size()}, dropped_ == 0 ? kPatienceMs : 0)) {
    dropped_ = 0;
  } else {
    ++dropped_;
  }
}

}  // namespace caisson::engine
