// SPDX-License-Identifier: BSD-3-Clause
#include "tests/recipes/arena.hpp"

namespace caisson::recipes {

Arena::Arena(engine_test::Shape shape, Work embedded)
    : cluster(std::move(shape)), embedded_(std::move(embedded)) {
  cluster.create_all();
  for (int id = 1; id <= 3; ++id) start_replica(id);
  insist(cluster.until([&] { return board_->leader != 0; }), "no replica leads");
}

Arena::~Arena() {
  EXPECT_FALSE(board_->failed) << "a process has failed";
  client_.reset();
  while (!running_.empty()) end(*running_.rbegin());
}

pid_t Arena::fork_for(const std::function<void()>& run) {
  const pid_t process = fork();
  insist(process >= 0, "fork has failed");
  if (process != 0) return *running_.insert(process).first;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  try {
    run();
  } catch (const std::exception& error) {
    std::fprintf(stderr, "process %d: %s\n", getpid(), error.what());
    board_->failed = true;
  }
  _exit(0);
}

void Arena::start_replica(int id) {
  replicas_.at(static_cast<size_t>(id)) = fork_for([&] {
    cluster.open(id);
    std::thread([&] {
      for (;; cluster.turn()) {
        if (cluster.log(id).leadership().is_self) board_->leader = id;
        std::this_thread::sleep_for(std::chrono::milliseconds(2));
      }
    }).detach();
    Worker worker{static_cast<size_t>(id),
                  [&](std::string_view name) -> Log& { return cluster.log(id, name); },
                  &board_->steps};
    if (embedded_) embedded_(worker);
    for (;;) ::pause();
  });
}

pid_t Arena::start(size_t number, const Work& work) {
  return fork_for([&] {
    const auto client = connect_to(cluster);
    Worker worker{number,
                  [&](std::string_view name) -> Log& { return *must(client->open_log(name)); },
                  &board_->steps};
    work(worker);
  });
}

int Arena::end(pid_t process, int signal) {
  kill(process, signal);
  int status = 0;
  waitpid(process, &status, 0);
  running_.erase(process);
  EXPECT_TRUE(status == 0 || (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL))
      << "a process has crashed: " << status;
  return status;
}

void Arena::kill_leader() {
  insist(cluster.until([&] { return board_->leader != 0; }), "no replica leads");
  const int leader = board_->leader;
  end(replicas_.at(static_cast<size_t>(leader)));
  board_->leader = 0;
  start_replica(leader);
}

void Arena::await_steps(uint64_t count, uint64_t patience_ns) {
  const uint64_t goal = board_->steps + count;
  insist(cluster.until([&] { return board_->steps >= goal || board_->failed; }, patience_ns),
         "the workers make no progress");
  insist(!board_->failed, "a worker has failed");
}

void Arena::storm(const Work& work, uint64_t steps_per_round) {
  const char* const wanted = getenv("CAISSON_ROUNDS");
  const size_t rounds = wanted != nullptr ? std::stoul(wanted) : 8;
  std::array<pid_t, 3> workers{};
  for (size_t i = 0; i < workers.size(); ++i) workers.at(i) = start(i, work);
  for (size_t round = 0; round < rounds; ++round) {
    await_steps(steps_per_round);
    if (round % 4 == 3) {
      kill_leader();
    } else {
      end(workers.at(round % 4));
      workers.at(round % 4) = start(round % 4, work);
    }
  }
  await_steps(steps_per_round);
  for (const pid_t worker : workers) end(worker);
}

Log& Arena::log(std::string_view name) {
  if (client_ == nullptr) client_ = connect_to(cluster);
  return *must(client_->open_log(name));
}

}  // namespace caisson::recipes
