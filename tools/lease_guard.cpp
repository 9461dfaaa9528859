// SPDX-License-Identifier: BSD-3-Clause
#include "tools/lease_guard.hpp"

#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>

#include "tools/shared/files.hpp"

namespace caisson::tools {

namespace {

void set_guard_timer(int timer, uint64_t time_ns) {
  const itimerspec when{
      {},
      {static_cast<time_t>(time_ns / 1'000'000'000), static_cast<long>(time_ns % 1'000'000'000)}};
  timerfd_settime(timer, TFD_TIMER_ABSTIME, &when, nullptr);
}

[[noreturn]] void guard_group(pid_t group, uint64_t grace_ns, int channel, int timer) {
  // Signals that are meant for caisson, by its name or its process group, must miss the guard.
  sigset_t all;
  sigfillset(&all);
  sigprocmask(SIG_SETMASK, &all, nullptr);
  setpgid(0, 0);
  prctl(PR_SET_NAME, "lease-guard");
  uint64_t due_ns = 0;
  for (bool fired = false;;) {
    std::array<pollfd, 2> both{{{channel, POLLIN, 0}, {timer, POLLIN, 0}}};
    if (poll(both.data(), both.size(), -1) <= 0) continue;
    if (both[0].revents != 0) {
      uint64_t time_ns = 0;
      if (recv(channel, &time_ns, sizeof time_ns, 0) != sizeof time_ns) break;
      if (!fired) set_guard_timer(timer, due_ns = time_ns);
    } else if (!std::exchange(fired, true)) {
      // The report comes first, so that the end of the program is never taken for its own.
      send(channel, "!", 1, MSG_NOSIGNAL);
      kill(-group, SIGTERM);
      kill(-group, SIGCONT);
      set_guard_timer(timer, due_ns + grace_ns);
    } else {
      break;
    }
  }
  kill(-group, SIGKILL);
  _exit(0);
}

}  // namespace

Result<LeaseGuard> LeaseGuard::start(pid_t group, uint64_t grace_ns) {
  const auto failed = [] {
    return tl::unexpected(system_error("the guard of the lease cannot be started", errno));
  };
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0) return failed();
  OwnedFd ours(ends[0]);
  const OwnedFd theirs(ends[1]);
  const OwnedFd timer(timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC));
  const pid_t process = timer.get() < 0 ? -1 : fork();
  if (process < 0) return failed();
  if (process == 0) {
    close(ours.get());
    guard_group(group, grace_ns, theirs.get(), timer.get());
  }
  setpgid(process, process);
  return LeaseGuard(process, std::move(ours));
}

LeaseGuard::LeaseGuard(LeaseGuard&& other) noexcept
    : process_(std::exchange(other.process_, 0)), channel_(std::move(other.channel_)) {}

void LeaseGuard::dismiss() {
  const pid_t process = std::exchange(process_, 0);
  if (process == 0 || waitpid(process, nullptr, WNOHANG) != 0) return;
  kill(process, SIGKILL);
  waitpid(process, nullptr, 0);
}

void LeaseGuard::terminate_at(uint64_t time_ns) {
  send(descriptor(), &time_ns, sizeof time_ns, MSG_NOSIGNAL | MSG_DONTWAIT);
}

bool LeaseGuard::has_fired() const {
  pollfd channel{descriptor(), POLLIN, 0};
  return poll(&channel, 1, 0) == 1;
}

}  // namespace caisson::tools
