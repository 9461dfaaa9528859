// SPDX-License-Identifier: BSD-3-Clause
// A client's account of its connections, for Client::state() and ClientOptions::on_log. Any thread.
#pragma once

#include <atomic>
#include <list>
#include <mutex>

#include "caisson/client.hpp"

namespace caisson::client {

class ConnectionBook {
 public:
  using OnLog = std::function<void(std::string_view)>;
  explicit ConnectionBook(OnLog on_log) : on_log_(std::move(on_log)) {}

  // The place of one link in the book, as long as this object lives.
  class Page {
   public:
    Page(ConnectionBook& book, std::string log);
    ~Page();
    Page(const Page&) = delete;
    Page& operator=(const Page&) = delete;

    // `again`: the connection replaces an earlier one.
    void connected(const std::string& address, ReplicaId replica, bool leads, int socket,
                   bool again);
    // The connection has ended, or is silent.
    void failed(const std::string& problem);
    void ended();  // by this client
    void heard(uint64_t now_ns) { heard_ns_.store(now_ns, std::memory_order_relaxed); }

   private:
    friend class ConnectionBook;
    void say(const std::string& line) const;

    ConnectionBook& book_;
    const std::string prefix_;  // of its lines
    std::list<const Page*>::iterator place_;
    std::atomic<uint64_t> heard_ns_{0};
    // Guarded by the mutex of the book.
    ClientState::Connection connection_;
    int socket_ = -1;  // -1: there is no connection
    std::string problem_;
  };

  ClientState state() const;

 private:
  const OnLog on_log_;
  mutable std::mutex mutex_;  // guards the rest
  std::list<const Page*> pages_;
  uint64_t reconnections_ = 0;
  std::string last_problem_;
};

}  // namespace caisson::client
