// SPDX-License-Identifier: BSD-3-Clause
#include "core/threads/scheduling.hpp"

#include <sched.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <utility>

namespace caisson::threads {

namespace {

constexpr uint64_t kTurnNs = 100'000;  // the least that the kernel takes

// struct sched_attr of linux/sched/types.h, which cannot be included beside <sched.h>.
struct SchedulerAttributes {
  uint32_t size;
  uint32_t policy;
  uint64_t flags;
  int32_t nice;
  uint32_t priority;
  uint64_t runtime_ns;
  uint64_t deadline_ns;
  uint64_t period_ns;
};
static_assert(sizeof(SchedulerAttributes) == 48);

constexpr uint32_t kPolicyNormal = 0;

// One round of RealTimeShare. It is short compared with the silence after which a peer is
// suspected, and long compared with a system call.
constexpr uint64_t kRoundNs = 10'000'000;
// This part of the kernel's limit stays free. It covers pollers that give up their priority a
// little late, and other real-time threads.
constexpr uint64_t kMarginPermille = 50;

int64_t setting(const char* file, int64_t otherwise) {
  std::ifstream in(file);
  int64_t value = 0;
  return in >> value ? value : otherwise;
}

}  // namespace

uint64_t Throttling::share_permille() const {
  if (runtime_us < 0 || period_us <= 0 || runtime_us >= period_us) return 1000;
  const auto allowed = static_cast<uint64_t>(runtime_us * 1000 / period_us);
  return allowed - std::min(allowed, kMarginPermille);
}

Throttling throttling() {
  return {setting("/proc/sys/kernel/sched_rt_runtime_us", -1),
          setting("/proc/sys/kernel/sched_rt_period_us", 1'000'000)};
}

RealTimeShare::RealTimeShare(uint32_t priority, const Throttling& throttling)
    : priority_(priority),
      real_time_ns_(kRoundNs * throttling.share_permille() / 1000),
      change_at_ns_(priority == 0 || real_time_ns_ == kRoundNs ? UINT64_MAX : 0) {}

void RealTimeShare::pause() {
  if (change_at_ns_ == UINT64_MAX) return;
  if (std::exchange(ordinary_, false)) (void)set_priority(pthread_self(), priority_);
  paused_ = true;
  change_at_ns_ = 0;
}

void RealTimeShare::change(uint64_t now_ns) {
  if (std::exchange(paused_, false)) {
    change_at_ns_ = now_ns + real_time_ns_;
    return;
  }
  ordinary_ = !ordinary_;
  if (ordinary_) {
    const sched_param none{};
    (void)pthread_setschedparam(pthread_self(), SCHED_OTHER, &none);
    prefer_short_turns();
    end_waits_on_time();
  } else {
    (void)set_priority(pthread_self(), priority_);
  }
  change_at_ns_ = now_ns + (ordinary_ ? kRoundNs - real_time_ns_ : real_time_ns_);
}

bool core_allowed(int core) {
  if (core < 0 || core >= CPU_SETSIZE) return false;
  cpu_set_t before;
  CPU_ZERO(&before);
  if (sched_getaffinity(0, sizeof before, &before) != 0) return true;  // pinning will tell
  if (CPU_ISSET(static_cast<size_t>(core), &before)) return true;
  cpu_set_t wanted;
  CPU_ZERO(&wanted);
  CPU_SET(static_cast<size_t>(core), &wanted);
  if (sched_setaffinity(0, sizeof wanted, &wanted) != 0) return false;
  (void)sched_setaffinity(0, sizeof before, &before);
  return true;
}

void prefer_short_turns() {
  SchedulerAttributes attributes{};
  if (syscall(SYS_sched_getattr, 0, &attributes, sizeof attributes, 0) != 0) return;
  if (attributes.policy != kPolicyNormal) return;  // keeps a policy that the application has chosen
  attributes.size = sizeof attributes;
  attributes.runtime_ns = kTurnNs;
  // A failure is ignored: without short turns everything works, but with more delay.
  (void)syscall(SYS_sched_setattr, 0, &attributes, 0);
}

void end_waits_on_time() { (void)prctl(PR_SET_TIMERSLACK, 1UL, 0UL, 0UL, 0UL); }

int set_priority(pthread_t thread, uint32_t priority) {
  sched_param parameter{};
  parameter.sched_priority = static_cast<int>(priority);
  return pthread_setschedparam(thread, SCHED_FIFO, &parameter);
}

bool priority_allowed() {
  const sched_param ordinary{};
  return set_priority(pthread_self(), 1) == 0 &&
         pthread_setschedparam(pthread_self(), SCHED_OTHER, &ordinary) == 0;
}

}  // namespace caisson::threads
