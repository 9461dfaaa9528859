// SPDX-License-Identifier: BSD-3-Clause
// Replicas and workers as processes, for tests under kill -9. The test's process forks them, so it
// opens no engine and no client before the last fork.
#pragma once

#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include <cstdio>
#include <random>

#include "tests/recipes/site.hpp"

namespace caisson::recipes {

// Memory that outlives the processes which write to it.
template <class T>
class Shared {
 public:
  Shared()
      : at_(new (mmap(nullptr, sizeof(T), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1,
                      0)) T) {}
  ~Shared() { munmap(at_, sizeof(T)); }
  Shared(const Shared&) = delete;
  Shared& operator=(const Shared&) = delete;
  T* operator->() const { return at_; }
  T& operator*() const { return *at_; }

 private:
  T* at_;
};

// Ends a worker, and by that fails its test.
inline void insist(bool holds, const char* what) {
  if (!holds) throw std::runtime_error(what);
}

// A worker's view of its process.
struct Worker {
  size_t number = 0;
  std::function<Log&(std::string_view)> log;
  std::atomic<uint64_t>* steps = nullptr;
  std::mt19937_64 random{static_cast<uint64_t>(getpid())};
  void step() const { ++*steps; }
  uint64_t below(uint64_t limit) { return random() % limit; }
};

class Arena {
 public:
  using Work = std::function<void(Worker&)>;

  // `embedded` runs in the process of each replica.
  explicit Arena(engine_test::Shape shape = site_shape(), Work embedded = nullptr);
  ~Arena();
  Arena(const Arena&) = delete;
  Arena& operator=(const Arena&) = delete;

  pid_t start(size_t number, const Work& work);  // a worker with a client
  int end(pid_t process, int signal = SIGKILL);  // returns its status; signal 0 only waits
  void kill_leader();                            // of the first log; and starts it again
  // So many more. The patience is that of Cluster::until().
  void await_steps(uint64_t count, uint64_t patience_ns = 60 * kSecondNs);
  // Runs three workers, and kills them and the leader in turns. All workers are dead on return.
  void storm(const Work& work, uint64_t steps_per_round = 25);
  Log& log(std::string_view name = "main");  // of a client in this process
  engine_test::Cluster cluster;

 private:
  struct Board {
    std::atomic<uint64_t> steps;
    std::atomic<int> leader;
    std::atomic<bool> failed;
  };
  pid_t fork_for(const std::function<void()>& run);
  void start_replica(int id);

  const Work embedded_;
  Shared<Board> board_;
  std::array<pid_t, 4> replicas_{};
  std::set<pid_t> running_;
  std::unique_ptr<Client> client_;
};

}  // namespace caisson::recipes
