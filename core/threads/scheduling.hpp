// SPDX-License-Identifier: BSD-3-Clause
// Requests to the kernel's scheduler for the threads of this library.
#pragma once

#include <pthread.h>

#include <cstdint>

namespace caisson::threads {

// Asks for frequent and short turns of the calling thread, for the case that it shares a processor
// with threads that never sleep. Linux 6.12 and later follow the wish (sched_setattr(2),
// sched_runtime of an ordinary thread); earlier kernels ignore it. It costs nothing if a thread has
// a processor alone.
void prefer_short_turns();

// Makes the timed waits of the calling thread end on time. By default they may end 50 us late. The
// kernel forgets this when the thread returns from a real-time priority.
void end_waits_on_time();

// Both of these, for a thread of a crew.
inline void ask_for_prompt_turns() {
  prefer_short_turns();
  end_waits_on_time();
}

// Gives `thread` a real-time priority (SCHED_FIFO, 1 to 99). Returns an errno; EPERM: it needs the
// right to, RLIMIT_RTPRIO or CAP_SYS_NICE.
int set_priority(pthread_t thread, uint32_t priority);

// The kernel stops real-time threads that keep a core busy: they get `runtime_us` of each
// `period_us`, and stand still for the rest of it (sched(7): 50 ms in each second by default).
struct Throttling {
  int64_t runtime_us = -1;  // -1: the kernel never stops them
  int64_t period_us = 1'000'000;
  // For how many thousandths of the time a busy thread may be a real-time one, so that the kernel
  // never stops it. 1000: all the time.
  uint64_t share_permille() const;
};
Throttling throttling();

// Makes a busy real-time thread an ordinary one for short parts of the time, so that the kernel
// never stops it. During these parts the thread runs on, unless another one wants the core.
class RealTimeShare {
 public:
  RealTimeShare(uint32_t priority, const Throttling& throttling);
  // Call it often, on the thread itself.
  void keep(uint64_t now_ns) {
    if (now_ns >= change_at_ns_) change(now_ns);
  }
  // The thread is about to sleep. It wakes as a real-time one, and its next keep() begins a round.
  void pause();

 private:
  void change(uint64_t now_ns);
  const uint32_t priority_;
  const uint64_t real_time_ns_;  // of each round
  uint64_t change_at_ns_;
  bool ordinary_ = false;
  bool paused_ = false;
};

// True if this process may run a thread on that core. Every process begins without the cores that
// the kernel was told to isolate, but may name them.
bool core_allowed(int core);

// True if threads of this process may have a real-time priority. It is tried on the calling thread,
// which is an ordinary one before and after.
bool priority_allowed();

}  // namespace caisson::threads
