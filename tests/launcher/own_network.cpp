// SPDX-License-Identifier: BSD-3-Clause
// own_network COMMAND…: runs COMMAND in a network namespace that has only loopback, so that no
// other test can take its ports. Where the kernel refuses that, or where the test needs this
// machine's adapters, COMMAND stays in the present network.
// own_network: exits with 0 if a command would get a network of its own.
#include <fcntl.h>
#include <net/if.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <string>

namespace {

bool write_to(const char* path, const std::string& text) {
  const int file = ::open(path, O_WRONLY | O_CLOEXEC);
  return file >= 0 && ::write(file, text.data(), text.size()) > 0;
}

// The user keeps the same ids, and loses the namespace's capabilities with the next exec.
bool enter_as_user() {
  const std::string user = std::to_string(::geteuid()), group = std::to_string(::getegid());
  return ::unshare(CLONE_NEWUSER | CLONE_NEWNET) == 0 && write_to("/proc/self/setgroups", "deny") &&
         write_to("/proc/self/uid_map", user + " " + user + " 1") &&
         write_to("/proc/self/gid_map", group + " " + group + " 1");
}

bool enter() {
  if (::geteuid() == 0 ? ::unshare(CLONE_NEWNET) != 0 : !enter_as_user()) return false;
  ifreq loopback{};
  std::snprintf(loopback.ifr_name, sizeof loopback.ifr_name, "lo");
  loopback.ifr_flags = IFF_UP | IFF_LOOPBACK | IFF_RUNNING;
  return ::ioctl(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0), SIOCSIFFLAGS, &loopback) == 0;
}

// A child tries it first, because a process cannot leave a namespace that it failed to set up.
bool can_enter() {
  if (std::getenv("CAISSON_TEST_VERBS") != nullptr || std::getenv("CAISSON_TEST_DPDK") != nullptr)
    return false;
  const pid_t child = ::fork();
  if (child == 0) ::_exit(enter() ? 0 : 1);
  int status = -1;
  return child > 0 && ::waitpid(child, &status, 0) == child && status == 0;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 2) return can_enter() ? 0 : 1;
  if (can_enter() && !enter()) {
    std::perror("own_network: no network namespace");
    return 1;
  }
  ::execvp(argv[1], argv + 1);
  std::perror(argv[1]);
  return 127;
}
