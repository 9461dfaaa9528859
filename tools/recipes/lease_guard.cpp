// SPDX-License-Identifier: BSD-3-Clause
#include "tools/recipes/lease_guard.hpp"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <sstream>

#include "base/text.hpp"
#include "caisson/appender.hpp"
#include "tools/recipes/descendants.hpp"
#include "tools/recipes/signal_queue.hpp"

namespace caisson::tools {

namespace {

constexpr const char* kGuardName = "lease-guard";
// A process may fork while the guard looks for it, so SIGKILL is repeated. The pause doubles,
// because the guard may lack the right to kill a process.
constexpr uint64_t kKillPauseMinNs = 2'000'000;
constexpr uint64_t kKillPauseMaxNs = 1'000'000'000;

void send_report(int channel, GuardReport::Kind kind, int value = 0) {
  const GuardReport news{kind, value};
  send(channel, &news, sizeof news, MSG_NOSIGNAL | MSG_DONTWAIT);
}

[[noreturn]] void fail_as_guard(int channel) {
  send_report(channel, GuardReport::Kind::failed, errno);
  _exit(1);
}

class LeaseGuard {
 public:
  LeaseGuard(int channel, pid_t program, uint64_t grace_ns)
      : channel_(channel), program_(program), group_(program), grace_ns_(grace_ns) {}
  [[noreturn]] void run();

 private:
  bool reap();
  void take_times();
  void act(uint64_t now_ns);
  void terminate(uint64_t since_ns);
  void signal_all(int number);

  int channel_;    // -1 after its end
  pid_t program_;  // these two are 0 after their end, because the number may be used again
  pid_t group_;
  const uint64_t grace_ns_;
  uint64_t terminate_ns_ = kNoDeadline;
  uint64_t kill_ns_ = kNoDeadline;
  uint64_t kill_pause_ns_ = kKillPauseMinNs;
};

// False: no child is left, and so no descendant.
bool LeaseGuard::reap() {
  for (int status = 0;;) {
    const pid_t child = waitpid(-1, &status, WNOHANG | WUNTRACED);
    if (child <= 0) return child == 0;
    if (child != program_ || (WIFSTOPPED(status) && WSTOPSIG(status) == SIGSTOP)) continue;
    send_report(channel_, GuardReport::Kind::changed, status);
    if (!WIFSTOPPED(status)) program_ = 0;
  }
}

void LeaseGuard::take_times() {
  for (uint64_t time_ns = 0; channel_ >= 0;) {
    const ssize_t count = recv(channel_, &time_ns, sizeof time_ns, MSG_DONTWAIT);
    if (count < 0 && errno == EAGAIN) return;
    if (count == sizeof time_ns) {
      terminate_ns_ = time_ns;
    } else {
      channel_ = -1;
      kill_ns_ = 0;
    }
  }
}

void LeaseGuard::signal_all(int number) {
  if (group_ != 0 && kill(-group_, number) != 0) group_ = 0;
  for (const pid_t process : descendants()) {
    if (getpgid(process) != group_) kill(process, number);
  }
}

void LeaseGuard::terminate(uint64_t since_ns) {
  if (kill_ns_ != kNoDeadline) return;
  kill_ns_ = since_ns + grace_ns_;
  signal_all(SIGTERM);
  signal_all(SIGCONT);
}

void LeaseGuard::act(uint64_t now_ns) {
  if (now_ns >= terminate_ns_) {
    send_report(channel_, GuardReport::Kind::fired);
    terminate(std::exchange(terminate_ns_, kNoDeadline));
  }
  if (program_ == 0) terminate(now_ns);
  if (now_ns < kill_ns_) return;
  signal_all(SIGKILL);
  kill_ns_ = now_ns + kill_pause_ns_;
  kill_pause_ns_ = std::min(2 * kill_pause_ns_, kKillPauseMaxNs);
}

void LeaseGuard::run() {
  auto children = SignalQueue::open({SIGCHLD});
  const int timer = timerfd_create(CLOCK_BOOTTIME, 0);
  if (!children || timer < 0) fail_as_guard(channel_);
  send_report(channel_, GuardReport::Kind::ready, group_);
  while (reap()) {
    take_times();
    act(lease_clock_ns());
    const uint64_t due_ns = std::min(terminate_ns_, kill_ns_);
    const itimerspec when{
        {},
        {static_cast<time_t>(due_ns / 1'000'000'000), static_cast<long>(due_ns % 1'000'000'000)}};
    timerfd_settime(timer, TFD_TIMER_ABSTIME, &when, nullptr);
    std::array<pollfd, 3> all{
        {{channel_, POLLIN, 0}, {timer, POLLIN, 0}, {children->descriptor(), POLLIN, 0}}};
    (void)poll(all.data(), all.size(), -1);
    (void)children->take();
  }
  send_report(channel_, GuardReport::Kind::gone);
  _exit(0);
}

}  // namespace

// Signals that are meant for caisson or for the program must miss the guard. It therefore shares
// neither a process group, nor a name, nor a word of its command line with them.
void fork_below_guard(int channel, uint64_t grace_ns) {
  sigset_t all;
  sigfillset(&all);
  sigprocmask(SIG_SETMASK, &all, nullptr);
  setpgid(0, 0);
  if (prctl(PR_SET_CHILD_SUBREAPER, 1) != 0) fail_as_guard(channel);
  const pid_t guard = getpid();
  const pid_t program = fork();
  if (program < 0) fail_as_guard(channel);
  setpgid(program, program);
  if (program == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != guard) _exit(1);
    return;
  }
  fcntl(channel, F_SETFD, 0);
  const std::string numbers = formatted("{} {} {}", channel, program, grace_ns);
  execl("/proc/self/exe", kGuardName, numbers.c_str(), nullptr);
  fail_as_guard(channel);
}

void run_if_lease_guard(int argc, const char* const* argv) {
  if (argc != 2 || std::string_view(argv[0]) != kGuardName) return;
  int channel = -1;
  pid_t program = 0;
  uint64_t grace_ns = 0;
  if (!(std::istringstream(argv[1]) >> channel >> program >> grace_ns) || program <= 1) return;
  prctl(PR_SET_NAME, kGuardName);
  LeaseGuard(channel, program, grace_ns).run();
}

}  // namespace caisson::tools
