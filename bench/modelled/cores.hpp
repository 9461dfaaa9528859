// SPDX-License-Identifier: BSD-3-Clause
// Modelled cores, each with a clock of its own, on one thread. The core whose clock is the furthest
// behind runs. While they exist, the mock adapter is timed, and monotonic time is that of the
// running core.
#pragma once

#include <ucontext.h>

#include <deque>
#include <exception>
#include <functional>
#include <vector>

#include "bench/verbs/mock/timing.hpp"

namespace caisson::bench {

enum class Costs : bool {
  measured,  // a clock moves by the time that this processor takes for the code
  fixed,     // it moves by charge(), and for each reading of it, so that runs repeat exactly
};

class Cores final : public mock::Clocks {
 public:
  // A core may get `lead_ns` ahead of the others. Each change of cores disturbs the caches.
  Cores(Costs costs, const mock::LinkProfile& link, double lead_ns);
  ~Cores() override;
  Cores(const Cores&) = delete;
  Cores& operator=(const Cores&) = delete;
  // Null outside of run().
  static Cores* running();

  void add(std::function<void()> program);
  // A core that calls `step` again and again, while a program runs.
  void add_loop(std::function<void()> step);
  // Returns when all programs have ended, or throws what one of them has thrown.
  void run();

  // ---- For the running core ----
  double now_ns();
  bool fixed() const { return costs_ == Costs::fixed; }
  void charge(double ns) { core_->ns += fixed() && !stopped_ ? ns : 0; }
  void wait(double ns) {
    enter();
    leave(ns);
  }
  double enter() override;
  void leave(double cost_ns) override;

  uint64_t yields = 0;  // calls of sched_yield()

 private:
  struct Core {
    std::function<void()> program;
    std::vector<char> stack;
    ucontext_t context{};
    double ns = 0;
  };
  void start(std::function<void()> program);
  static void run_program();
  void let_others_catch_up();

  const Costs costs_;
  const double lead_ns_;
  std::deque<Core> cores_;
  Core* core_ = nullptr;
  ucontext_t scheduler_{};
  double until_ns_ = 0;  // of the running core
  double ended_ns_ = 0;
  bool stopped_ = true;
  uint64_t since_ticks_ = 0;
  uint32_t programs_ = 0;
  std::exception_ptr thrown_;
};

// Of the processor's counter.
double ns_per_tick();

}  // namespace caisson::bench
