// SPDX-License-Identifier: BSD-3-Clause
#include "tools/recipes/job.hpp"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>

#include "tools/recipes/descendants.hpp"
#include "tools/recipes/lease_guard.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/standard_streams.hpp"

namespace caisson::tools {

namespace {

// `gate` brings one "NAME=value" and its zero byte.
[[noreturn]] void become_program(const std::vector<std::string>& words, int gate) {
  std::string variable;
  for (char each = 1; each != 0; variable += each) {
    if (read(gate, &each, 1) != 1) _exit(kExitCannotRun);
  }
  putenv(variable.data());
  for (const int ignored : {SIGPIPE, SIGXFSZ}) signal(ignored, SIG_DFL);
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
  std::vector<char*> arguments;
  arguments.reserve(words.size() + 1);
  for (const std::string& word : words) arguments.push_back(const_cast<char*>(word.c_str()));
  arguments.push_back(nullptr);
  execvp(arguments[0], arguments.data());
  const int why = errno;
  std::fprintf(stderr, "caisson: '%s' cannot be started (%s): check the file and its #! line\n",
               arguments[0], std::strerror(why));
  _exit(why == ENOENT ? kExitNoProgram : kExitCannotRun);
}

// The other programs of a pipeline, such as a pager, may need the terminal themselves.
bool writes_into_pipe() {
  struct stat output {};
  return fstat(STDOUT_FILENO, &output) == 0 &&
         (S_ISFIFO(output.st_mode) || S_ISSOCK(output.st_mode));
}

}  // namespace

Result<void> check_program(const std::string& name) {
  const char* const path = std::getenv("PATH");
  const bool is_path = name.contains('/');
  const std::string places = is_path ? "" : path != nullptr ? path : "/bin:/usr/bin";
  bool exists = false;
  for (size_t at = 0, end = 0; end != std::string::npos; at = end + 1) {
    end = places.find(':', at);
    const auto file = std::filesystem::path(places.substr(at, end - at)) / name;
    struct stat found {};
    if (name.empty() || stat(file.c_str(), &found) != 0) continue;
    if (S_ISREG(found.st_mode) && access(file.c_str(), X_OK) == 0) return {};
    exists = true;
  }
  if (exists) return fail(Code::denied, "'" + name + "' is not executable: check its rights");
  return fail(Code::not_found, "there is no program '" + name + "': check its name, and PATH");
}

Result<Job> Job::prepare(const std::vector<std::string>& words, uint64_t grace_ns) {
  const auto failed = [&](int why) {
    return tl::unexpected(system_error("the guard of '" + words[0] + "' cannot be started", why));
  };
  Job job;
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return failed(errno);
  const Descriptor their_gate(ends[0]);
  job.gate_ = Descriptor(ends[1]);
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0) return failed(errno);
  Descriptor their_channel(ends[0]);
  job.channel_ = Descriptor(ends[1]);
  signal(SIGCHLD, SIG_DFL);          // if it were ignored, the exit code would be lost
  prctl(PR_SET_CHILD_SUBREAPER, 1);  // this process takes the place of a guard that is killed
  job.inherited_ = descendants();
  job.guard_ = fork();
  if (job.guard_ < 0) return failed(errno);
  if (job.guard_ == 0) {
    job.channel_ = Descriptor();
    fork_below_guard(their_channel.fd(), grace_ns);
    become_program(words, their_gate.fd());
  }
  job.gone_ = false;
  their_channel = Descriptor();
  GuardReport first{GuardReport::Kind::failed, ESRCH};
  (void)recv(job.descriptor(), &first, sizeof first, 0);
  if (first.kind != GuardReport::Kind::ready) return failed(first.value);
  job.group_ = first.value;
  return job;
}

Job::Job(Job&& other) noexcept
    : guard_(other.guard_),
      group_(other.group_),
      inherited_(std::move(other.inherited_)),
      channel_(std::move(other.channel_)),
      gate_(std::move(other.gate_)),
      gone_(std::exchange(other.gone_, true)) {}

Job::~Job() {
  if (gone_) return;
  channel_ = Descriptor();
  waitpid(guard_, nullptr, 0);
  take_terminal();
}

void Job::start(const std::string& variable, const std::string& value, SignalQueue& signals) {
  signals.add({SIGCHLD, SIGCONT, SIGTSTP, SIGTTOU, SIGWINCH});
  terminal_ = Descriptor("/dev/tty", O_RDWR | O_NONBLOCK);
  wants_terminal_ = isatty(STDIN_FILENO) == 1 && !writes_into_pipe();
  if (wants_terminal_) give_terminal();
  (void)write_waiting(gate_.fd(), variable + "=" + value + '\0');
}

void Job::terminate_at(uint64_t time_ns) {
  ::send(descriptor(), &time_ns, sizeof time_ns, MSG_NOSIGNAL | MSG_DONTWAIT);
}

void Job::send(int number) const {
  if (!gone_) kill(-group_, number);
}

void Job::take(Signal signal) {
  if (signal.number == SIGCHLD) return;  // it only ends the wait before is_gone()
  if (signal.number == SIGCONT) return resume();
  if (signal.number == SIGINT) interrupt_ = signal;
  send(signal.number);
  // A program that is stopped would not see the request to end.
  if (signal.number == SIGINT || signal.number == SIGTERM || signal.number == SIGHUP) send(SIGCONT);
}

bool Job::is_gone() {
  if (gone_) return true;
  take_reports();
  while (waitpid(-1, nullptr, WNOHANG) > 0) continue;
  if (unguarded_) {
    send(SIGKILL);
    const std::vector<pid_t> left = descendants(inherited_);
    for (const pid_t process : left) kill(process, SIGKILL);
    gone_ = left.empty();
  }
  if (gone_) take_terminal();
  return gone_;
}

void Job::take_reports() {
  while (descriptor() >= 0) {
    GuardReport news;
    const ssize_t count = recv(descriptor(), &news, sizeof news, MSG_DONTWAIT);
    if (count < 0 && errno == EAGAIN) return;
    // The guard has ended with a time unread. Its last reports follow this error.
    if (count < 0 && errno == ECONNRESET) continue;
    if (news.kind == GuardReport::Kind::changed) {
      on_change(news.value);
    } else if (news.kind == GuardReport::Kind::fired) {
      overdue_ = true;
    } else {
      gone_ = news.kind == GuardReport::Kind::gone;
      unguarded_ = !gone_;
      channel_ = Descriptor();
      waitpid(guard_, nullptr, 0);
    }
  }
}

void Job::on_change(int status) {
  if (WIFSTOPPED(status)) return on_stop(WSTOPSIG(status));
  exit_code_ = WIFEXITED(status) ? WEXITSTATUS(status) : kExitBySignal + WTERMSIG(status);
  if (!WIFSIGNALED(status) || WTERMSIG(status) != SIGINT) return;
  if (interrupt_ && interrupt_->of_terminal) ctrl_c_ = CtrlC::reached_all;
  if (!interrupt_ && tcgetpgrp(terminal_.fd()) == group_) ctrl_c_ = CtrlC::reached_job;
}

// The shell sees only this process, which therefore stops with the program.
void Job::on_stop(int number) {
  if (number != SIGTSTP) {
    wants_terminal_ = true;
    if (give_terminal()) return send(SIGCONT);
  }
  suffer_signal(number, take_terminal());
  // In a process group without a shell, the signal has no effect, and no SIGCONT follows.
  if (number == SIGTSTP) resume();
}

void Job::resume() {
  if (wants_terminal_) give_terminal();
  send(SIGCONT);
}

bool Job::give_terminal() {
  return tcgetpgrp(terminal_.fd()) == getpgrp() && tcsetpgrp(terminal_.fd(), group_) == 0;
}

bool Job::take_terminal() {
  return tcgetpgrp(terminal_.fd()) == group_ && tcsetpgrp(terminal_.fd(), getpgrp()) == 0;
}

void Job::pass_on_interrupt() const {
  if (ctrl_c_ != CtrlC::none) suffer_signal(SIGINT, ctrl_c_ == CtrlC::reached_job);
}

}  // namespace caisson::tools
