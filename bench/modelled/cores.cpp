// SPDX-License-Identifier: BSD-3-Clause
#include "bench/modelled/cores.hpp"

#include <sched.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <x86gprintrin.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "base/clock.hpp"
#include "bench/micro/counts/stepped_clock.hpp"

namespace caisson::bench {

namespace {

constexpr size_t kStackBytes = size_t{1} << 20;
constexpr double kEnded = std::numeric_limits<double>::infinity();
// Code that takes longer between two looks at the clock has lost the real processor.
constexpr double kPreemptedNs = 1'000'000;
// The engine reads the clock once in each turn, so this is the fixed cost of a turn.
constexpr double kReadingNs = 200;
constexpr double kYieldNs = 700;

thread_local Cores* running_cores = nullptr;

}  // namespace

double ns_per_tick() {
  static const double ratio = [] {
    const uint64_t ns = monotonic_ns(CLOCK_MONOTONIC_RAW), ticks = __rdtsc();
    ::usleep(100'000);
    return static_cast<double>(monotonic_ns(CLOCK_MONOTONIC_RAW) - ns) /
           static_cast<double>(__rdtsc() - ticks);
  }();
  return ratio;
}

Cores::Cores(Costs costs, const mock::LinkProfile& link, double lead_ns)
    : costs_(costs), lead_ns_(lead_ns) {
  ns_per_tick();
  step_clock(0);
  mock::begin_timing(link, *this);
}

Cores::~Cores() {
  mock::end_timing();
  step_clock(static_cast<uint64_t>(ended_ns_));
}

Cores* Cores::running() { return running_cores; }

void Cores::start(std::function<void()> program) {
  Core& core = cores_.emplace_back(Core{std::move(program), std::vector<char>(kStackBytes)});
  ::getcontext(&core.context);
  core.context.uc_stack = {core.stack.data(), 0, core.stack.size()};
  core.context.uc_link = &scheduler_;
  ::makecontext(&core.context, run_program, 0);
}

void Cores::add(std::function<void()> program) {
  ++programs_;
  start([this, program = std::move(program)] {
    program();
    --programs_;
  });
}

void Cores::add_loop(std::function<void()> step) {
  start([this, step = std::move(step)] {
    for (; programs_ != 0 && !thrown_; wait(0)) step();
  });
}

void Cores::run_program() {
  Cores& cores = *running_cores;
  try {
    cores.leave(0);
    cores.core_->program();
  } catch (const std::exception&) {
    if (!cores.thrown_) cores.thrown_ = std::current_exception();
  }
  cores.ended_ns_ = std::max(cores.ended_ns_, cores.enter());
  cores.core_->ns = kEnded;
}

void Cores::run() {
  running_cores = this;
  drive_clock([] {
    running_cores->charge(kReadingNs);
    return static_cast<uint64_t>(running_cores->now_ns());
  });
  for (;;) {
    core_ = &*std::ranges::min_element(cores_, {}, &Core::ns);
    if (core_->ns == kEnded) break;
    until_ns_ = kEnded;
    for (const Core& other : cores_) {
      if (&other != core_) until_ns_ = std::min(until_ns_, other.ns + lead_ns_);
    }
    ::swapcontext(&scheduler_, &core_->context);
  }
  drive_clock(nullptr);
  running_cores = nullptr;
  if (thrown_) std::rethrow_exception(thrown_);
}

double Cores::now_ns() {
  if (stopped_ || fixed()) return core_->ns;
  const uint64_t ticks = __rdtsc();
  const double ns = static_cast<double>(ticks - std::exchange(since_ticks_, ticks)) * ns_per_tick();
  return core_->ns += ns < kPreemptedNs ? ns : 0;
}

void Cores::let_others_catch_up() {
  if (core_->ns > until_ns_) ::swapcontext(&core_->context, &scheduler_);
}

double Cores::enter() {
  // Stores that are still draining belong to the core, and not to the adapter.
  __builtin_ia32_mfence();
  now_ns();
  stopped_ = true;
  let_others_catch_up();
  return core_->ns;
}

void Cores::leave(double cost_ns) {
  core_->ns += cost_ns;
  let_others_catch_up();
  stopped_ = false;
  __builtin_ia32_mfence();
  since_ticks_ = __rdtsc();
}

}  // namespace caisson::bench

int sched_yield() noexcept {
  caisson::bench::Cores* const cores = caisson::bench::Cores::running();
  if (cores == nullptr) return static_cast<int>(::syscall(SYS_sched_yield));
  ++cores->yields;
  cores->wait(caisson::bench::kYieldNs);
  return 0;
}
