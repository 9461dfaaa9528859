// SPDX-License-Identifier: BSD-3-Clause
#include "tools/recipes/signal_queue.hpp"

#include <sys/signalfd.h>
#include <unistd.h>

#include <cerrno>

#include "tools/shared/files.hpp"

namespace caisson::tools {

Result<SignalQueue> SignalQueue::open(std::initializer_list<int> numbers) {
  sigset_t none;
  sigemptyset(&none);
  const int descriptor = signalfd(-1, &none, SFD_CLOEXEC | SFD_NONBLOCK);
  if (descriptor < 0) return tl::unexpected(system_error("signals cannot be awaited", errno));
  SignalQueue queue(Descriptor(descriptor), none);
  queue.add(numbers);
  return queue;
}

void SignalQueue::add(std::initializer_list<int> numbers) {
  for (const int number : numbers) {
    struct sigaction before {};
    sigaction(number, nullptr, &before);
    // A blocked signal is queued also if it is ignored, which would defeat nohup.
    if (number != SIGHUP || before.sa_handler != SIG_IGN) sigaddset(&set_, number);
  }
  pthread_sigmask(SIG_BLOCK, &set_, nullptr);
  signalfd(descriptor(), &set_, 0);
}

std::optional<Signal> SignalQueue::take() {
  signalfd_siginfo info{};
  if (read(descriptor(), &info, sizeof info) != sizeof info) return std::nullopt;
  return Signal{static_cast<int>(info.ssi_signo), info.ssi_code == SI_KERNEL};
}

void suffer_signal(int number, bool whole_group) {
  sigset_t one, before;
  sigemptyset(&one);
  sigaddset(&one, number);
  kill(whole_group ? 0 : getpid(), number);
  pthread_sigmask(SIG_UNBLOCK, &one, &before);
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

}  // namespace caisson::tools
