// SPDX-License-Identifier: BSD-3-Clause
// A process as in a container: in pid and mount namespaces of its own, with its own /proc, and with
// a boot id mounted over the kernel's, as container managers do. Needs root.
#pragma once

#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <string>

#include "tests/pmem/scratch.hpp"

namespace caisson::pmem::testing {

// `own`: no other container has that boot id, not even an earlier one of the same replica.
enum class BootId : uint8_t { machines, own };

inline bool write_boot_id(const std::string& path) {
  static std::atomic<unsigned> containers{0};
  std::FILE* const file = std::fopen(path.c_str(), "w");
  if (file == nullptr) return false;
  std::fprintf(file, "%08x-0000-4000-8000-%012x\n", static_cast<unsigned>(::getpid()),
               ++containers);
  return std::fclose(file) == 0;
}

// In the child: leaves what it can see of this machine's /proc and boot id. Nothing but system
// calls, because other threads of the parent may have held locks.
inline bool enter_mounts(const std::string& boot_file, BootId boot) {
  const char* const kernels = "/proc/sys/kernel/random/boot_id";
  return ::unshare(CLONE_NEWNS) == 0 && ::mount("", "/", "", MS_REC | MS_PRIVATE, nullptr) == 0 &&
         ::mount("proc", "/proc", "proc", 0, nullptr) == 0 &&
         (boot == BootId::machines ||
          ::mount(boot_file.c_str(), kernels, "", MS_BIND, nullptr) == 0);
}

// A first process that does nothing. It keeps none of the parent's files open.
[[noreturn]] inline void idle_as_first() {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  ::close_range(3, ~0U, 0);
  for (;;) ::pause();
}

// Runs `body` in a child in a container; its return value is the exit status. -1: this process may
// not make containers. `boot_file` may be written for it. The child is the container's first
// process, which no signal of its own can stop; with `first` it is the second one, and `first` gets
// the id of an idle process, whose end is the end of the container.
template <class Body>
pid_t spawn_in_container(const std::string& boot_file, BootId boot, Body body,
                         pid_t* first = nullptr) {
  if (boot == BootId::own && !write_boot_id(boot_file)) return -1;
  const int own = ::open("/proc/self/ns/pid", O_RDONLY | O_CLOEXEC);
  if (own < 0 || ::unshare(CLONE_NEWPID) != 0) {
    if (own >= 0) ::close(own);
    return -1;
  }
  if (first != nullptr) *first = spawn([]() -> int { idle_as_first(); });
  const pid_t child = spawn([&] { return enter_mounts(boot_file, boot) ? body() : 99; });
  const bool back = ::setns(own, CLONE_NEWPID) == 0;
  ::close(own);
  if (!back) ::abort();
  return child;
}

// This process may make containers: the namespaces, and the mounts in them.
inline bool may_make_containers() {
  const Scratch directory;
  const pid_t child = spawn_in_container(directory / "boot_id", BootId::own, [] { return 0; });
  return child > 0 && exit_status(child) == 0;
}

}  // namespace caisson::pmem::testing
