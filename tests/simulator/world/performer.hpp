// SPDX-License-Identifier: BSD-3-Clause
// Does to a world what a schedule says, and counts what did come about: an action may find nobody
// to strike.
#pragma once

#include <array>
#include <vector>

#include "core/replication/recovery.hpp"
#include "tests/simulator/world/schedule.hpp"

namespace caisson::simtest {

class ArchivedWorld;

using FaultCounts = std::array<uint64_t, kFaults>;

class Performer {
 public:
  explicit Performer(World& world, ArchivedWorld* archived = nullptr)
      : world_(world), archived_(archived) {}
  // All of it, from this moment on; again and again, if asked to. `actions` outlives the run.
  void begin(const std::vector<Action>& actions);
  void stop() { stopped_ = true; }
  const FaultCounts& struck() const { return struck_; }

 private:
  void perform(const Action& action);
  bool strike(const Action& action, uint8_t id);
  bool die(const Action& action, uint8_t id);
  bool power_all(const Action& action);
  bool pause(const Action& action, uint8_t id);
  bool slow(const Action& action, uint8_t id);
  bool cut(const Action& action, uint8_t id);
  bool isolate(const Action& action, uint8_t id);
  bool clog(const Action& action, uint8_t id);
  bool clock(const Action& action, uint8_t id);
  bool evict(const Action& action, uint8_t id);
  bool slot_loss(const Action& action, uint8_t id);
  bool rot(const Action& action, uint8_t id);
  bool stale(const Action& action, uint8_t id);
  bool may_lose(uint8_t id) const;
  bool memory_lost(uint8_t id);
  bool put_back(const Action& action, uint8_t id);
  bool member(const Action& action);
  bool ask_for(const MemberChange& change);
  bool standby(const Action& action);
  bool hold(const Action& action, uint8_t id);
  bool trim(const Action& action);
  bool discard(uint8_t id);
  bool may_make_anew(uint8_t id) const;
  bool made_anew(const Action& action, uint8_t id);
  bool take_over(const Action& action);
  void leave_behind(uint8_t id, const replication::Takeover& taken, Random& random);

  // performer_machines.cpp
  bool reset(const Action& action, uint8_t id);
  bool stall(const Action& action, uint8_t id);
  bool disk_hang(const Action& action, uint8_t id);
  bool disk_failure(const Action& action, uint8_t id);
  bool harm_archive(const Action& action, uint8_t id);
  void restart_after_failure(uint8_t id, uint64_t after_ns);

  uint8_t id_of(uint8_t drawn) const;
  uint8_t other_than(uint8_t id, uint8_t drawn) const;
  // At most one machine ever has damaged bytes, and only where the others are a quorum without it.
  Machine* may_rot(uint8_t id);
  void restart_later(uint8_t id, uint64_t within_ns, Random random);

  World& world_;
  ArchivedWorld* const archived_;  // null: the world has no archives
  FaultCounts struck_{};
  uint8_t rotten_ = 0;
  bool first_members_ = true;  // nobody has come or gone
  bool stopped_ = false;
};

}  // namespace caisson::simtest
