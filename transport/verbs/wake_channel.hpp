// SPDX-License-Identifier: BSD-3-Clause
// Lets an idle poller sleep until a writer has news for one of its rings (R60).
//
// A one-sided write raises no event. So the poller notes its sleep in a word that writers read
// after each batch, and then looks at its rings once more. Either it finds the batch, or the writer
// finds the note. The writer then sends a marked write, whose completion ends the sleep.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

#include "transport/verbs/device.hpp"

namespace caisson::transport::verbs {

// Thread: one poller's, except where marked.
class WakeChannel final : public DeviceUser {
 public:
  // no_space: the process has no descriptor left.
  static Result<std::shared_ptr<WakeChannel>> open(std::shared_ptr<Device> device);
  ibv_comp_channel* get() const { return line_->channel.get(); }

  // Without a device, only the bell ends a sleep. Another thread may be in await() meanwhile.
  void leave_device() override;
  Result<void> resume_on(std::shared_ptr<Device> device) override;

  // [any thread] `queue` was made with get(), and takes the marks of a ring. `note` is that ring's
  // Told::asleep.
  void add(ibv_cq& queue, uint64_t& note);
  void remove(const ibv_cq& queue);

  // False: the adapter gives no events, so the poller must not sleep.
  [[nodiscard]] bool announce_sleep();
  // True from announce_sleep() until a completion or end_sleep().
  bool sleep_announced() const { return announced_.load(std::memory_order_relaxed); }
  void end_sleep();
  // Waits for `ns` at most, until there is a completion or `bell` is readable. True: the latter.
  bool await(int bell, uint64_t ns);

 private:
  struct Ring {
    ibv_cq* queue;
    uint64_t* note;
  };
  struct Line {
    std::shared_ptr<Device> device;
    Owned<ibv_comp_channel> channel;
  };
  WakeChannel() = default;
  void replace(std::shared_ptr<const Line> line);

  uint32_t sleeps_ = 0;
  std::atomic<bool> announced_{false};
  std::mutex mutex_;
  std::shared_ptr<const Line> line_;  // changed with mutex_ held; null: no device
  std::vector<Ring> rings_;           // guarded by mutex_
};

}  // namespace caisson::transport::verbs
