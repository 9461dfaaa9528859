// SPDX-License-Identifier: BSD-3-Clause
// A process that ends a process group on time. It has nothing else to do, so it is on time also
// while this process hangs, is stopped, or has been killed.
#pragma once

#include <sys/types.h>

#include <cstdint>

#include "base/clock.hpp"
#include "caisson/types.hpp"
#include "tools/owned_fd.hpp"

namespace caisson::tools {

// Other machines time a lease also while this one is suspended.
inline uint64_t lease_clock_ns() { return monotonic_ns(CLOCK_BOOTTIME); }

class LeaseGuard {
 public:
  // Forks, so call it before this process has threads or connections. SIGKILL follows SIGTERM after
  // `grace_ns`. If this process dies, the group gets SIGKILL at once.
  static Result<LeaseGuard> start(pid_t group, uint64_t grace_ns);
  LeaseGuard(LeaseGuard&& other) noexcept;
  ~LeaseGuard() { dismiss(); }

  // Ends the guard. Call it once the group has ended, because its number may be used again.
  void dismiss();
  // Sets the time of SIGTERM, by lease_clock_ns(). No effect once that signal was sent.
  void terminate_at(uint64_t time_ns);
  // True once the guard has sent SIGTERM. A guard that was killed counts, too.
  bool has_fired() const;
  int descriptor() const { return channel_.get(); }  // readable once it has fired

 private:
  LeaseGuard(pid_t process, OwnedFd channel) : process_(process), channel_(std::move(channel)) {}
  pid_t process_;
  OwnedFd channel_;
};

}  // namespace caisson::tools
