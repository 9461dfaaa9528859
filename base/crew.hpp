// SPDX-License-Identifier: BSD-3-Clause
// A few equal threads that run the tasks of a node. All of them wait on one set of descriptors, and
// the thread that gets the news does the work. The last free thread takes no task that may block,
// so a hung disk stops no heartbeat. Threads come and go with the demand.
#pragma once

#include <array>
#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <thread>
#include <vector>

#include "base/files.hpp"
#include "caisson/types.hpp"

namespace caisson {

// Says what has happened to the descriptors of a task since its last run. Some share a bit.
struct SocketEvents {
  static uint64_t bit_of(int fd) { return uint64_t{1} << (fd % 64); }
  uint64_t input = 0;
  uint64_t ended = 0;
};

// Any thread.
class Crew {
 public:
  // In the order of their urgency. Only the first two never block.
  enum class Kind : uint8_t { poller, quick, flush, server, archive, old_read };
  static constexpr uint64_t kUntilRung = UINT64_MAX;

  // One thread at a time runs a task. Neither ring() nor a run allocates memory.
  class Task {
   public:
    // Returns the pause until the next run, unless there is news before.
    using Run = std::function<uint64_t(SocketEvents)>;
    // The first run follows the first news. The crew has to live until stop().
    Task(Crew& crew, Kind kind, Run run);
    ~Task() { stop(); }
    Task(const Task&) = delete;
    Task& operator=(const Task&) = delete;

    // Asks for a run that begins after this call. A poller, a quick task or a flush wakes no thread
    // for it, because its own one is about to be free.
    void ring();
    // Each change of the socket is news, until it is closed. False: the kernel has no room.
    [[nodiscard]] bool watch(int socket) const;
    // Waits for the run under way, which is the last one. Not for that run itself.
    void stop();

   private:
    friend class Crew;
    using Timers = std::multimap<uint64_t, Task*>;
    enum class State : uint8_t { idle, queued, running, rung_while_running };

    Crew& crew_;
    const Kind kind_;
    const Run run_;
    uint32_t number_ = 0;
    std::atomic<bool> stopped_{false};
    // Guarded by the crew's mutex. A task owns its nodes while they are in no container.
    State state_ = State::idle;
    SocketEvents events_;
    uint64_t began_ns_ = 0;
    std::list<Task*> queue_node_{this};
    Timers::node_type timer_node_;
    Timers::iterator timer_;
  };

  // Each thread begins with `prepare`.
  explicit Crew(std::function<void()> prepare = [] {});
  ~Crew();
  Crew(const Crew&) = delete;
  Crew& operator=(const Crew&) = delete;

  // Idempotent. Until then, a crew has neither threads nor descriptors. io.
  Result<void> start();
  // Waits for the runs under way. No other one begins.
  void stop();
  // For a poller that has to wait after all: other threads run the tasks that it has rung.
  void hand_out();

 private:
  using Lock = std::unique_lock<std::mutex>;
  static constexpr size_t kKinds = 6;

  void work();
  void run(Task& task, Lock& lock);
  void await_news(bool waits, Lock& lock);
  void enqueue(Task& task);
  void cancel_timer(Task& task);
  uint64_t room_at_ns(size_t kind) const;
  size_t startable_kind() const;
  Task* take();
  uint64_t due_ns() const;
  void arm_timer();
  bool add_thread();
  bool recruit();
  bool wants_bell();
  bool is_spare();
  void leave(Lock& lock);

  const std::function<void()> prepare_;
  const size_t free_max_;
  Descriptor epoll_, bell_, timer_;

  std::mutex mutex_;  // guards the rest
  std::condition_variable run_ended_;
  std::vector<Task*> tasks_;  // by number; null: free
  std::array<std::list<Task*>, kKinds> queues_;
  std::array<std::list<Task*>, kKinds> running_;  // oldest first
  Task::Timers timers_;
  std::list<std::thread> threads_;
  std::thread left_;     // the last thread that has left
  size_t free_ = 0;      // threads in no task that may block
  size_t sleepers_ = 0;  // of these
  bool recruited_ = false;
  bool poller_ran_last_ = false;
  bool times_waits_ = true;  // the kernel has epoll_pwait2
  bool stopping_ = false;
  uint64_t now_ns_ = 0;
  uint64_t looked_ns_ = 0;          // at the descriptors
  uint64_t armed_ns_ = kUntilRung;  // timer_ wakes a thread then
  uint64_t kept_ns_ = kUntilRung;   // a sleeper wakes by itself then
  uint64_t counted_ns_ = 0;         // since then, fewest_sleepers_ were never needed
  size_t fewest_sleepers_ = 0;
  size_t leaving_ = 0;
};

}  // namespace caisson
