// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/readiness.hpp"

#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>

#include "base/clock.hpp"
#include "core/links/open_files.hpp"

namespace caisson::client {

namespace {

constexpr uint64_t kBlindLookNs = 1'000'000;

bool add_to_set(int epoll, int descriptor) {
  epoll_event readable{EPOLLIN, {}};
  return descriptor >= 0 && ::epoll_ctl(epoll, EPOLL_CTL_ADD, descriptor, &readable) == 0;
}

}  // namespace

Result<std::unique_ptr<Readiness>> Readiness::make() {
  std::unique_ptr<Readiness> made(new Readiness);
  made->epoll_ = ::epoll_create1(EPOLL_CLOEXEC);
  if (made->epoll_ >= 0) made->timer_ = ::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
  if (add_to_set(made->epoll_, made->timer_)) return made;
  return fail(Code::io, std::string("cannot make a descriptor: ") + std::strerror(errno) + ": " +
                            links::kOpenFilesCure);
}

Readiness::~Readiness() {
  unwatch();
  if (timer_ >= 0) ::close(timer_);
  if (epoll_ >= 0) ::close(epoll_);
}

void Readiness::unwatch() {
  if (socket_ < 0) return;
  ::epoll_ctl(epoll_, EPOLL_CTL_DEL, socket_, nullptr);
  ::close(std::exchange(socket_, -1));
}

void Readiness::watch(uint64_t connection, int socket) {
  if (std::exchange(connection_, connection) == connection) return;
  unwatch();
  if (connection != 0) socket_ = ::fcntl(socket, F_DUPFD_CLOEXEC, 0);
  blind_ = connection != 0 && !add_to_set(epoll_, socket_);
}

void Readiness::wake_at(uint64_t at_ns) {
  const uint64_t now_ns = monotonic_ns();
  if (blind_ && at_ns != UINT64_MAX) at_ns = std::min(at_ns, now_ns + kBlindLookNs);
  // A wake that comes too early is cheaper than a system call for each entry.
  if (at_ns == armed_ns_ || (armed_ns_ > now_ns && armed_ns_ < at_ns)) return;
  armed_ns_ = at_ns;
  const uint64_t ns = at_ns == UINT64_MAX ? 0 : std::max<uint64_t>(at_ns, 1);  // 0 stops the timer
  const itimerspec when{
      {}, {static_cast<time_t>(ns / 1'000'000'000), static_cast<long>(ns % 1'000'000'000)}};
  ::timerfd_settime(timer_, TFD_TIMER_ABSTIME, &when, nullptr);
}

}  // namespace caisson::client
