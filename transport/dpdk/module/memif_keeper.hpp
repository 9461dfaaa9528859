// SPDX-License-Identifier: BSD-3-Clause
// Lets memif ports outlive their peers. The driver has gaps (drivers/net/memif/memif_socket.c):
// - When a peer ends, DPDK's interrupt thread unmaps the rings, even while a poller reads them. So
//   the keeper holds that thread in an alarm. If a port is down or silent, it lets the thread run
//   for a moment, during which no poller can use a memif port.
// - A client connects only when its port is started, and may then wait for ever for a paused
//   server. So the keeper knocks at the socket itself, and starts the port once the server has
//   answered.
// - A server that cannot greet a client closes the connection, but leaves it registered, and DPDK
//   then aborts. So a knock stays open until it is answered, even if its port is removed. And the
//   start of a port is followed by a second knock, whose answer shows that the port was greeted.
//   The keeper waits briefly for it, and closes no port meanwhile. The server could otherwise take
//   over that port's descriptor, and wait for ever on an event that belonged to the old one.
// - The last server of a socket frees the listener, but leaves it open and registered. So each
//   socket gets a second server, which is never started and stays until the process ends.
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <set>
#include <string>
#include <vector>

namespace caisson::transport::dpdk {

class Port;

// Thread: the Runtime's.
class MemifKeeper {
 public:
  static constexpr std::chrono::milliseconds kPeriod{2};  // of look_after()

  // Comes before the port is probed. `arguments` is its entry of DpdkOptions::ports. Returns 0, or
  // DPDK's negative error number.
  [[nodiscard]] int add(Port& port, const std::string& arguments);
  // Comes after the port is closed.
  void remove(Port& port);
  bool empty() const { return ports_.empty(); }
  void look_after();

 private:
  using Clock = std::chrono::steady_clock;
  struct Kept {
    Port* port;
    std::string server;  // the socket's address; empty: the port is a server
    int knock_fd = -1;
    Clock::time_point heard{};
    Clock::time_point connect_at{};
  };
  static bool server_answers(Kept& kept);
  bool connect(Kept& kept, Clock::time_point now);  // true: it has started the port
  void run_interrupts();                            // for a moment
  static void hold(void* self);

  std::vector<Kept> ports_;
  std::set<std::string> kept_sockets_;
  std::vector<int> left_knocks_;  // of removed ports; their servers had not answered
  Clock::time_point interrupts_due_{};
  // A port was stopped while the interrupt thread was held. The thread may still have an event for
  // its descriptor, so no port may start and get the same one.
  bool just_stopped_ = false;
  std::mutex mutex_;
  std::condition_variable changed_;
  enum class Thread : uint8_t { free, runs_briefly, held, released };
  Thread interrupts_ = Thread::free;  // guarded by mutex_
};

}  // namespace caisson::transport::dpdk
