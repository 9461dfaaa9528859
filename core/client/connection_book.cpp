// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/connection_book.hpp"

#include <poll.h>

#include "base/clock.hpp"
#include "base/text.hpp"

namespace caisson::client {

namespace {

// A link that no call uses has not read the end of its connection.
bool has_hung_up(int socket) {
  pollfd watched{socket, POLLRDHUP, 0};
  return ::poll(&watched, 1, 0) > 0;
}

}  // namespace

ConnectionBook::Page::Page(ConnectionBook& book, std::string log)
    : book_(book), prefix_(log.empty() ? "" : "log '" + log + "': ") {
  connection_.log = std::move(log);
  const std::lock_guard lock(book_.mutex_);
  place_ = book_.pages_.insert(book_.pages_.end(), this);
}

ConnectionBook::Page::~Page() {
  const std::lock_guard lock(book_.mutex_);
  book_.pages_.erase(place_);
}

void ConnectionBook::Page::say(const std::string& line) const {
  if (book_.on_log_) book_.on_log_(prefix_ + line);
}

void ConnectionBook::Page::connected(const std::string& address, ReplicaId replica, bool leads,
                                     int socket, bool again) {
  {
    const std::lock_guard lock(book_.mutex_);
    if (!again && socket == socket_ && leads == connection_.leads) return;
    book_.reconnections_ += again ? 1 : 0;
    connection_.address = address;
    connection_.replica = replica;
    connection_.leads = leads;
    socket_ = socket;
    problem_.clear();
  }
  const char* const part = connection_.log.empty() ? ""
                           : leads                 ? ", which leads"
                                                   : ", which does not lead";
  say(formatted("connected to replica {} at {}{}", replica, address, part));
}

void ConnectionBook::Page::failed(const std::string& problem) {
  {
    const std::lock_guard lock(book_.mutex_);
    socket_ = -1;
    if (std::exchange(problem_, problem) == problem) return;
    book_.last_problem_ = prefix_ + problem;
  }
  say(problem);
}

void ConnectionBook::Page::ended() {
  const std::lock_guard lock(book_.mutex_);
  socket_ = -1;
}

ClientState ConnectionBook::state() const {
  const std::lock_guard lock(mutex_);
  ClientState state{{}, reconnections_, last_problem_};
  for (const Page* const page : pages_) {
    if (page->socket_ < 0 || has_hung_up(page->socket_)) continue;
    const uint64_t heard_ns = page->heard_ns_.load(std::memory_order_relaxed);
    state.connections.emplace_back(page->connection_).silent_ns = monotonic_ns() - heard_ns;
  }
  return state;
}

}  // namespace caisson::client
