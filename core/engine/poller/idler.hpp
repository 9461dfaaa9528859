// SPDX-License-Identifier: BSD-3-Clause
// Makes the pauses between the turns of a poller's thread, as the idle policy asks for them.
//
// A thread that waits for its appends runs the turn itself, unless the poller has to keep it. On a
// shared core, each wake-up costs other threads many times as much as an append. The poller is then
// thrifty: it sleeps meanwhile, and looks often only while a thread or a peer waits for it. On a
// core of its own it stands by, and takes over as soon as the borrower stays away.
#pragma once

#include <optional>

#include "core/engine/poller/poller.hpp"
#include "core/threads/idle_policy.hpp"
#include "core/threads/scheduling.hpp"

namespace caisson::engine {

class Poller::Idler {
 public:
  Idler(Poller& poller, threads::RealTimeShare& share) : poller_(poller), share_(share) {}
  // Makes the pause after a turn.
  void after(uint32_t work, uint64_t now_ns);

 private:
  struct Announcement {
    transport::WakeWord word;  // peers wake this poller by it
    transport::WokenBy woken_by;
    uint64_t at_ns;
  };

  void note(bool worked, uint64_t now_ns);
  bool stand_by(uint64_t now_ns);
  bool awaited(uint64_t now_ns) const { return !poller_.thrifty_ || now_ns < awaited_until_ns_; }
  threads::IdleState state(uint64_t now_ns);
  // True from the announcement of a sleep until news ends it.
  bool undisturbed() const {
    return announced_ && own_.sleep_announced() && postbox_.sleep_announced(options_.index);
  }
  bool announce(transport::WokenBy woken_by);
  bool sleep(const threads::Pause& pause);
  bool sleep_once(uint64_t ns, ReplicaId watched);
  void end_sleep();
  void note_depth(bool deep);
  template <class Block>
  void lend_turn_during(Block block);
  void reclaim_turn();

  Poller& poller_;
  threads::RealTimeShare& share_;
  const PollerOptions& options_ = poller_.options_;
  threads::ParkingPlace& own_ = poller_.mailbox_.parking_place();
  transport::Postbox& postbox_ = poller_.fabric_.postbox();
  threads::IdleRules rules_{.idle = options_.idle,
                            .spin_ns = options_.spin_ns,
                            .pinned = options_.core >= 0,
                            .alone = options_.alone,
                            .suspect_after_ns = options_.detection.suspect_after_ns,
                            .events = poller_.fabric_.traits().events};
  std::optional<Announcement> announced_;
  uint64_t worked_ns_ = 0;
  bool lent_ = false;
  uint64_t awaited_until_ns_ = 0;
  uint64_t lend_from_ns_ = 0;  // no loans before this time
  uint64_t housekeeper_at_ns_ = kNever;
};

}  // namespace caisson::engine
