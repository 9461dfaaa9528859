// SPDX-License-Identifier: BSD-3-Clause
// Threads of the library inside an application's process.
#pragma once

#include <pthread.h>
#include <signal.h>

#include <string>
#include <thread>
#include <utility>

namespace caisson {

// While an object of this class exists, the thread that created it takes no signal that is sent to
// the process. Threads that it starts in this time inherit that, because signals are for the
// threads of the application, which may wait for them with sigwait. Signals that a thread raises by
// its own fault are not blocked. Otherwise the kernel would end the process, and neither the
// application's handler nor the one for lost pages (SIGBUS) would run.
class SignalsBlocked {
 public:
  SignalsBlocked() {
    sigset_t sent;
    sigfillset(&sent);
    for (const int fault : {SIGBUS, SIGSEGV, SIGILL, SIGFPE, SIGTRAP, SIGSYS, SIGABRT}) {
      sigdelset(&sent, fault);
    }
    pthread_sigmask(SIG_BLOCK, &sent, &before_);
  }
  ~SignalsBlocked() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  SignalsBlocked(const SignalsBlocked&) = delete;
  SignalsBlocked& operator=(const SignalsBlocked&) = delete;

 private:
  sigset_t before_;
};

// Starts a thread of the library. `name` is what debuggers and `top -H` show, at most 15 bytes.
// Throws std::system_error if the process may have no more threads.
template <class Run>
std::thread own_thread(const std::string& name, Run&& run) {
  const SignalsBlocked blocked;
  std::thread thread(std::forward<Run>(run));
  pthread_setname_np(thread.native_handle(), name.c_str());
  return thread;
}

}  // namespace caisson
