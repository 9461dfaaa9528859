// SPDX-License-Identifier: BSD-3-Clause
// Takes appends out of the lanes of one log, submits them to its replica, and brings their outcomes
// back. Thread: the log's poller.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <vector>

#include "core/engine/lane.hpp"
#include "core/engine/openings.hpp"
#include "core/replication/replica.hpp"

namespace caisson::engine {

class Intake {
 public:
  // The most entries taken from one lane in a turn, so that all lanes are served.
  static constexpr uint32_t kDrainedPerTurn = 256;

  Intake(replication::Replica& replica, Openings& openings)
      : replica_(replica), openings_(openings) {}

  // The lane is served until its producer has ended, and all its appends are resolved.
  void attach(std::shared_ptr<Lane> lane);
  // Each returns the number of appends that it has handled.
  uint32_t serve(uint64_t now_ns);
  uint32_t resolve();
  // No append waits in a lane.
  bool calm();
  // An append has found no room in the last turn.
  bool held_back() const { return held_back_; }
  void close();

 private:
  static constexpr size_t kResolutionsPerTurn = 256;

  uint32_t drain(Lane& lane);
  bool submit_front(Lane& lane, const LaneRecord& record);
  Code submit_named(const Lane& lane, const LaneRecord& record);
  Code recognise(const Lane& lane, const LaneRecord& record, Code refusal);
  void refuse_front(Lane& lane, const LaneRecord& record, Code code);
  Lane* lane_of(uint64_t tag) const;
  uint32_t resolve_runs();
  void resolve_laneless(const replication::Resolution& resolution);
  void retire(Lane& lane);

  replication::Replica& replica_;
  Openings& openings_;
  std::vector<std::shared_ptr<Lane>> lanes_;  // by id; null: free
  std::vector<Lane*> active_;
  Lane* open_batch_ = nullptr;  // its batch has begun, so no other lane may append
  bool held_back_ = false;
  std::array<replication::Resolution, kResolutionsPerTurn> resolutions_{};
};

}  // namespace caisson::engine
