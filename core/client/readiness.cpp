// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/readiness.hpp"

#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>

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
  made->epoll_ = Descriptor(::epoll_create1(EPOLL_CLOEXEC));
  if (made->epoll_) made->timer_ = Descriptor(::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC));
  if (add_to_set(made->epoll_.fd(), made->timer_.fd())) return made;
  return fail(Code::io, std::string("cannot make a descriptor: ") + std::strerror(errno) + ": " +
                            links::kOpenFilesCure);
}

void Readiness::unwatch() {
  if (!socket_) return;
  ::epoll_ctl(epoll_.fd(), EPOLL_CTL_DEL, socket_.fd(), nullptr);
  socket_ = Descriptor();
}

void Readiness::watch(uint64_t connection, int socket) {
  if (std::exchange(connection_, connection) == connection) return;
  unwatch();
  if (connection != 0) socket_ = Descriptor(::fcntl(socket, F_DUPFD_CLOEXEC, 0));
  blind_ = connection != 0 && !add_to_set(epoll_.fd(), socket_.fd());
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
  ::timerfd_settime(timer_.fd(), TFD_TIMER_ABSTIME, &when, nullptr);
}

}  // namespace caisson::client
