// SPDX-License-Identifier: BSD-3-Clause
#include "transport/dpdk/module/memif_keeper.hpp"

#include <poll.h>
#include <rte_alarm.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>

#include "transport/dpdk/module/port.hpp"

namespace caisson::transport::dpdk {

namespace {

constexpr uint64_t kInterruptsRunUs = 100;
// A port that has received nothing for so long may have lost its peer.
constexpr std::chrono::milliseconds kSilence{20};
constexpr std::chrono::seconds kHandshakePatience{2};
// The interrupt thread runs at least this often, because other drivers need it, too.
constexpr std::chrono::seconds kInterruptsEvery{1};
// A server of this process greets within a few runs. One of another process may be paused.
constexpr int kRunsForAGreetingMax = 50;

// Closes a knock that has ended, and returns its events. 0: it is still open.
int close_if_ended(int knock_fd) {
  pollfd answer{knock_fd, POLLIN, 0};
  if (::poll(&answer, 1, 0) <= 0) return 0;
  ::close(knock_fd);
  return answer.revents;
}

}  // namespace

void MemifKeeper::hold(void* self) {
  MemifKeeper& keeper = *static_cast<MemifKeeper*>(self);
  std::unique_lock lock(keeper.mutex_);
  do {
    keeper.interrupts_ = Thread::held;
    keeper.changed_.notify_all();
    keeper.changed_.wait(lock, [&] { return keeper.interrupts_ != Thread::held; });
  } while (keeper.interrupts_ == Thread::runs_briefly &&
           rte_eal_alarm_set(kInterruptsRunUs, hold, self) != 0);
  if (keeper.interrupts_ != Thread::released) return;
  keeper.interrupts_ = Thread::free;
  keeper.changed_.notify_all();
}

int MemifKeeper::add(Port& port, const std::string& arguments) {
  if (ports_.empty()) {
    std::unique_lock lock(mutex_);
    if (const int error = rte_eal_alarm_set(kInterruptsRunUs, hold, this); error != 0) return error;
    changed_.wait(lock, [&] { return interrupts_ == Thread::held; });
  }
  const std::string named = port_argument(arguments, "socket");
  const std::string socket = named.empty() ? "/run/memif.sock" : named;  // the driver's default
  const bool abstract = port_argument(arguments, "socket-abstract") != "no";
  const bool client = port_argument(arguments, "role") != "server";
  ports_.push_back({&port, client ? std::string(abstract ? 1 : 0, '\0') + socket : ""});
  if (client || kept_sockets_.contains(socket)) return 0;
  static uint32_t names = 0;  // a failed probe keeps its name
  const std::string second = "net_memif_kept" + std::to_string(++names) +
                             ",role=server,id=4294967295,socket=" + socket +
                             (abstract ? "" : ",socket-abstract=no");
  if (rte_dev_probe(second.c_str()) != 0) return -EADDRNOTAVAIL;
  kept_sockets_.insert(socket);
  return 0;
}

void MemifKeeper::remove(Port& port) {
  const auto kept = std::ranges::find(ports_, &port, &Kept::port);
  if (kept == ports_.end()) return;
  if (kept->knock_fd >= 0) left_knocks_.push_back(kept->knock_fd);
  std::erase_if(left_knocks_, [](int fd) { return close_if_ended(fd) != 0; });
  ports_.erase(kept);
  just_stopped_ = true;
  if (!ports_.empty()) return;
  std::unique_lock lock(mutex_);
  interrupts_ = Thread::released;
  changed_.notify_all();
  changed_.wait(lock, [&] { return interrupts_ == Thread::free; });
}

bool MemifKeeper::server_answers(Kept& kept) {
  if (kept.knock_fd < 0) {
    sockaddr_un address{AF_UNIX, {}};
    const size_t bytes = offsetof(sockaddr_un, sun_path) +
                         kept.server.copy(address.sun_path, sizeof address.sun_path);
    kept.knock_fd = ::socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    // NOLINTNEXTLINE(bugprone-unused-return-value): it shows below, as a hang-up without an answer
    (void)::connect(kept.knock_fd, reinterpret_cast<sockaddr*>(&address),
                    static_cast<socklen_t>(bytes));
    (void)::shutdown(kept.knock_fd, SHUT_WR);
  }
  const int events = close_if_ended(kept.knock_fd);
  if (events != 0) kept.knock_fd = -1;
  return (events & POLLIN) != 0;
}

bool MemifKeeper::connect(Kept& kept, Clock::time_point now) {
  if (kept.port->has_link()) {
    kept.connect_at = now;
  } else if (now >= kept.connect_at && kept.port->stop()) {
    just_stopped_ = true;
  } else if (now >= kept.connect_at && !just_stopped_ && server_answers(kept) &&
             kept.port->start()) {
    kept.connect_at = now + kHandshakePatience;
    return true;
  }
  return false;
}

void MemifKeeper::run_interrupts() {
  std::unique_lock lock(mutex_);
  interrupts_ = Thread::runs_briefly;
  changed_.notify_all();
  changed_.wait(lock, [&] { return interrupts_ == Thread::held; });
}

void MemifKeeper::look_after() {
  const auto now = Clock::now();
  bool due = !ports_.empty() && now >= interrupts_due_;
  for (Kept& kept : ports_) {
    if (kept.port->has_received()) kept.heard = now;
    due |= now - kept.heard > kSilence;
  }
  if (!due) return;
  interrupts_due_ = now + kInterruptsEvery;
  std::vector<Kept*> ungreeted;
  for (Kept& kept : ports_) {
    kept.port->suspend();
    if (!kept.server.empty() && connect(kept, now)) ungreeted.push_back(&kept);
  }
  int runs = 0;
  do {
    run_interrupts();
    std::erase_if(ungreeted, [](Kept* kept) { return server_answers(*kept); });
  } while (!ungreeted.empty() && ++runs < kRunsForAGreetingMax);
  just_stopped_ = false;
  for (const Kept& kept : ports_) kept.port->resume();
}

}  // namespace caisson::transport::dpdk
