// SPDX-License-Identifier: BSD-3-Clause
// Answers the clients of a node or of a mirror, except for appends. It is a task of the crew, or
// runs at the end of the turns of an inline poller.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <vector>

#include "base/crew.hpp"

namespace caisson::server {

class Session;

// Any thread. Sessions keep it after stop(), because a connection may ring it last.
class Server {
 public:
  struct Host {
    Crew& crew;
    bool runs_inline = false;
    bool calls = true;  // on_news() follows each commit, so the server need not look for one
    std::function<bool()> silent = [] { return true; };  // it follows the next one
  };
  explicit Server(Host host);

  Crew& crew() const { return host_.crew; }
  // Null: the server has stopped.
  std::shared_ptr<Session> add(std::shared_ptr<Session> session);
  void ring();  // a session has news
  void on_news() {
    if (listens_.load()) ring();
  }
  void turn_inline(uint64_t now_ns);
  void stop();  // hangs up

 private:
  bool turn();  // true: there was work
  uint64_t run();
  uint64_t sleep_ns(uint64_t now_ns) const;

  const Host host_;
  std::atomic<bool> rung_{false};  // only if it runs inline
  std::atomic<bool> listens_{false};
  std::mutex mutex_;  // guards the next two
  std::vector<std::shared_ptr<Session>> arrived_;
  bool stopped_ = false;

  // For its turns.
  std::vector<std::shared_ptr<Session>> sessions_;
  bool waiting_ = false;  // a session has to look for answers
  uint64_t worked_ns_ = 0;
  uint64_t due_ns_ = 0;  // of the next inline turn
  Crew::Task task_;
};

}  // namespace caisson::server
