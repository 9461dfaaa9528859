// SPDX-License-Identifier: BSD-3-Clause
// Takes appends out of the lanes of one log, submits them to its replica, and brings their outcomes
// back. Thread: the log's poller.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <vector>

#include "core/client/handles.hpp"
#include "core/engine/appends/lane.hpp"
#include "core/engine/appends/openings.hpp"
#include "core/replication/replica.hpp"

namespace caisson::engine {

class Intake {
 public:
  // The most entries taken from one lane in a turn, so that all lanes are served.
  static constexpr uint32_t kDrainedPerTurn = 256;
  static constexpr uint32_t kDrainedForDisks = 8192;  // each turn costs a flush there
  static constexpr uint64_t kDrainedBytesPerTurn = uint64_t{1} << 20;

  Intake(replication::Replica& replica, Openings& openings, uint32_t drained_max)
      : replica_(replica), openings_(openings), drained_max_(drained_max) {}

  // The lane is served until its producer has ended, and all its appends are resolved.
  void attach(std::shared_ptr<Lane> lane);
  // Each returns the number of appends that it has handled.
  uint32_t serve(uint64_t now_ns);
  uint32_t resolve();
  size_t lanes() const { return active_.size(); }
  // No append waits in a lane.
  bool calm();
  // An append has found no room in the last turn.
  bool held_back() const { return held_back_; }
  // An append was refused or is late, or a lane has got much room, since the last call.
  bool take_news() { return std::exchange(news_, false); }
  uint64_t due_ns() const;  // the next deadline of an append
  void close();

 private:
  static constexpr size_t kResolutionsPerTurn = 256;

  uint32_t drain(Lane& lane);
  replication::Submission gather(Lane& lane, const LaneRecord& first);
  uint32_t submit_front(Lane& lane, const LaneRecord& record);
  void refuse_front(Lane& lane, Code code);
  void resolve_openings(const replication::Resolution& outcome);
  void retire(Lane& lane);

  replication::Replica& replica_;
  Openings& openings_;
  const uint32_t drained_max_;
  bool news_ = false;
  std::vector<std::shared_ptr<Lane>> lanes_;  // by id; null: free
  std::vector<Lane*> active_;
  bool held_back_ = false;
  std::array<replication::Resolution, kResolutionsPerTurn> resolutions_{};
  std::array<replication::Payload, kBatchEntriesMax> payloads_{};
};

}  // namespace caisson::engine
