// SPDX-License-Identifier: BSD-3-Clause
// The adapter of a node, through resets, removals and changes of its address. Then its users give
// all their objects back, the device is closed, and it is opened again as soon as that is possible.
// No connection and no key outlives the closed device.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "transport/verbs/device.hpp"

namespace caisson::transport::verbs {

class Adapter {
 public:
  // `device` was opened with `options`.
  Adapter(DeviceOptions options, const std::shared_ptr<Device>& device, size_t pollers);

  // ---- The poller with this index ----
  // Lets the poller's users leave the device, or resume, if that is due. Called in every turn.
  void serve(uint32_t poller) {
    if (seats_[poller].due.load(std::memory_order_relaxed)) [[unlikely]]
      move_users(seats_[poller]);
  }
  // The device for a new user. not_yet: the adapter is away.
  Result<std::shared_ptr<Device>> device_for(uint32_t poller);
  // Users resume in the order of these calls, and leave in the opposite one.
  void add(uint32_t poller, DeviceUser& user);
  // [any thread]
  void remove(uint32_t poller, const DeviceUser& user);
  // [any thread] While the result lives, no user of this poller leaves or gets a device.
  std::unique_lock<std::mutex> hold_users(uint32_t poller) {
    return std::unique_lock(seats_.at(poller).users_mutex);
  }

  // ---- One thread, never a poller's ----
  // Returns the news since the last call. Calls `wake` for each poller that has work in serve().
  std::vector<Error> look(const std::function<void(uint32_t poller)>& wake);

  // ---- [any thread] ----
  // Says why this process cannot use the adapter, and the cure; empty: it can.
  std::string fault() const;

 private:
  struct Seat {
    std::atomic<bool> due{false};
    std::mutex users_mutex;  // taken before mutex_
    std::vector<DeviceUser*> users;
    size_t on_device = 0;  // so many of the first users
    // Guarded by mutex_:
    bool settled = true;   // the users have followed the last change
    std::string obstacle;  // why one of them cannot resume
    uint64_t retry_ns = 0;
  };

  void move_users(Seat& seat);
  void lose(const std::string& cause);
  void reopen();
  void unsettle();
  bool all_settled() const;
  std::string fault_with_lock() const;

  DeviceOptions options_;
  const std::string name_;
  std::vector<Seat> seats_;
  std::shared_ptr<Device> lost_;  // until its users have left; like reopen_ns_, only for look()
  uint64_t reopen_ns_ = 0;

  mutable std::mutex mutex_;
  std::shared_ptr<Device> device_;  // null: away. Only look() changes it
  std::string cause_;               // of the absence; empty: all users are on the device
  std::string obstacle_;            // why it cannot be opened
};

}  // namespace caisson::transport::verbs
