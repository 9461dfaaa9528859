// SPDX-License-Identifier: BSD-3-Clause
// The thread that feeds the mirrors of a node or of a mirror (R57). It only reads the logs, so no
// poller waits for it. A mirror also copies from its own sources on this thread.
#pragma once

#include <atomic>
#include <list>
#include <mutex>
#include <thread>

#include "core/engine/feeds/feed_socket.hpp"
#include "core/feed/feed.hpp"

namespace caisson::engine {

class Feeder {
 public:
  // The work of a mirror beside its feeds.
  class Guest {
   public:
    virtual ~Guest() = default;
    // `polled` is what the last await() has added, with its results. Returns the time of the next
    // turn, unless a descriptor is ready before.
    virtual uint64_t turn(std::span<const pollfd> polled, uint64_t now_ns) = 0;
    virtual void await(std::vector<pollfd>& polled) = 0;
  };

  // Without a guest, the feeder has a thread only once the
  // first mirror has come.
  Feeder(feed::Feed::Find find, feed::Origin origin, Guest* guest = nullptr);
  ~Feeder();
  Feeder(const Feeder&) = delete;
  Feeder& operator=(const Feeder&) = delete;

  // Before start(). While `silent` is true, the next commit will call on_news().
  void hear_pollers(std::function<bool()> silent) { silent_ = std::move(silent); }

  // ---- [any thread] ----
  Result<void> start();  // idempotent
  // Starts the thread, if it does not run yet.
  Result<void> take(std::unique_ptr<transport::OpenSocket> socket);
  void wake() const;
  void on_news() {
    if (listens_.load() && listens_.exchange(false)) wake();
  }
  void stop();  // hangs up

 private:
  struct Fed {
    Fed(std::unique_ptr<transport::OpenSocket> open, feed::Feed::Find find, uint64_t now_ns,
        feed::Origin origin)
        : socket(std::move(open)), feed(std::move(find), now_ns, std::move(origin)) {}
    FeedSocket socket;
    feed::Feed feed;
    short ready = POLLIN;
    bool gathers = false;  // the last look has found only a few bytes
  };

  void run();
  void admit(uint64_t now_ns);
  void join_beats(uint64_t now_ns);
  bool serve(Fed& fed, uint64_t now_ns, uint64_t& due_ns);
  void sleep(uint64_t due_ns);

  const feed::Feed::Find find_;
  const feed::Origin origin_;
  Guest* const guest_;
  std::function<bool()> silent_ = [] { return false; };
  std::atomic<bool> listens_{false};
  std::atomic<int> bell_{-1};  // an eventfd
  std::atomic<bool> stop_{false};
  std::atomic<bool> any_arrived_{false};
  std::mutex mutex_;  // guards the next two
  std::vector<std::unique_ptr<transport::OpenSocket>> arrived_;
  std::thread thread_;

  // For the thread.
  std::list<Fed> fed_;
  std::vector<pollfd> polled_;  // the bell, those of fed_, and then the guest's
  size_t guests_from_ = 0;
  uint64_t look_ns_ = UINT64_MAX;  // for new entries, unless a commit wakes this thread
  uint64_t sent_ns_ = 0;           // the last entries
};

}  // namespace caisson::engine
