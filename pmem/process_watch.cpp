// SPDX-License-Identifier: BSD-3-Clause
#include "pmem/process_watch.hpp"

#include <poll.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace caisson::pmem {

void ProcessWatch::watch(const ProcessIdentity& process) {
  if (!process.known() || (pidfd_ && process == process_)) return;
  stop();
  if (process.pid_namespace != this_process().pid_namespace) return;
  pidfd_ =
      Descriptor(static_cast<int>(::syscall(SYS_pidfd_open, static_cast<pid_t>(process.pid), 0)));
  // If the process is still alive after the descriptor was taken, the descriptor is of this
  // process, and not of a later one with the same number.
  if (pidfd_ && proven_dead(process)) stop();
  process_ = process;
}

bool ProcessWatch::dead(const ProcessIdentity& process) const {
  if (!pidfd_ || process != process_) return false;
  pollfd readable{pidfd_.fd(), POLLIN, 0};
  return ::poll(&readable, 1, 0) == 1 && (readable.revents & POLLIN) != 0;
}

}  // namespace caisson::pmem
