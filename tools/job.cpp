// SPDX-License-Identifier: BSD-3-Clause
#include "tools/job.hpp"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>

#include "tools/shared/files.hpp"
#include "tools/shared/standard_streams.hpp"

namespace caisson::tools {

namespace {

// `gate` brings one "NAME=value" and its zero byte.
[[noreturn]] void become_program(const std::vector<std::string>& words, int gate, pid_t parent) {
  setpgid(0, 0);
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(kExitCannotRun);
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
  const bool is_path = name.find('/') != std::string::npos;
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

Result<Job> Job::prepare(const std::vector<std::string>& words) {
  const auto failed = [&] {
    return tl::unexpected(system_error("'" + words[0] + "' cannot be started", errno));
  };
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return failed();
  const OwnedFd theirs(ends[0]);
  OwnedFd ours(ends[1]);
  signal(SIGCHLD, SIG_DFL);  // if it were ignored, the exit code would be lost
  // The group lasts until its orphans are reaped, which the first process of a container may omit.
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  const pid_t parent = getpid();
  const pid_t child = fork();
  if (child < 0) return failed();
  if (child == 0) become_program(words, theirs.get(), parent);
  setpgid(child, child);
  return Job(child, std::move(ours));
}

Job::Job(Job&& other) noexcept
    : group_(other.group_),
      gate_(std::move(other.gate_)),
      gone_(std::exchange(other.gone_, true)) {}

Job::~Job() {
  if (is_gone()) return;
  send(SIGKILL);
  take_terminal();
}

void Job::start(const std::string& variable, const std::string& value, SignalQueue& signals) {
  signals.add({SIGCHLD, SIGCONT, SIGTSTP, SIGTTOU, SIGWINCH});
  terminal_ = OwnedFd(open("/dev/tty", O_RDWR | O_CLOEXEC | O_NONBLOCK));
  wants_terminal_ = isatty(STDIN_FILENO) == 1 && !writes_into_pipe();
  if (wants_terminal_) give_terminal();
  (void)write_waiting(gate_.get(), variable + "=" + value + '\0');
  reap();  // the child may have been killed while it waited
}

void Job::send(int number) const {
  if (!gone_) kill(-group_, number);
}

void Job::take(Signal signal) {
  if (signal.number == SIGCHLD) return reap();
  if (signal.number == SIGCONT) return resume();
  if (signal.number == SIGINT) interrupt_ = signal;
  send(signal.number);
  // A program that is stopped would not see the request to end.
  if (signal.number == SIGINT || signal.number == SIGTERM || signal.number == SIGHUP) send(SIGCONT);
}

bool Job::is_gone() {
  if (gone_) return true;
  reap();
  gone_ = exit_code_ && kill(-group_, 0) != 0;
  if (gone_) take_terminal();
  return gone_;
}

void Job::reap() {
  int status = 0;
  for (pid_t child = 0; (child = waitpid(-1, &status, WNOHANG | WUNTRACED)) > 0;) {
    if (child != group_) continue;
    if (WIFSTOPPED(status)) {
      on_stop(WSTOPSIG(status));
      continue;
    }
    exit_code_ = WIFEXITED(status) ? WEXITSTATUS(status) : kExitBySignal + WTERMSIG(status);
    if (!WIFSIGNALED(status) || WTERMSIG(status) != SIGINT) continue;
    if (interrupt_ && interrupt_->of_terminal) ctrl_c_ = CtrlC::reached_all;
    if (!interrupt_ && tcgetpgrp(terminal_.get()) == group_) ctrl_c_ = CtrlC::reached_job;
  }
}

// The shell sees only this process, which therefore stops with the program.
void Job::on_stop(int number) {
  if (number == SIGSTOP) return;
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
  return tcgetpgrp(terminal_.get()) == getpgrp() && tcsetpgrp(terminal_.get(), group_) == 0;
}

bool Job::take_terminal() {
  return tcgetpgrp(terminal_.get()) == group_ && tcsetpgrp(terminal_.get(), getpgrp()) == 0;
}

void Job::pass_on_interrupt() const {
  if (ctrl_c_ != CtrlC::none) suffer_signal(SIGINT, ctrl_c_ == CtrlC::reached_job);
}

}  // namespace caisson::tools
