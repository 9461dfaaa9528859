// SPDX-License-Identifier: BSD-3-Clause
// The requests to open a stream of one log, or to take its apologies, that wait for their answer.
// Thread: the log's poller.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "core/engine/appends/lane.hpp"
#include "core/replication/replica.hpp"
#include "core/threads/waiting.hpp"

namespace caisson::engine {

struct StreamRequest {
  replication::StreamOpening stream;
  Position taken_through{};  // not 0: only takes the stream's apologies up to here
  bool await_leadership = false;
  uint64_t deadline_ns = kNever;
  std::function<void(Code, replication::OpenedStream)> done;
  std::shared_ptr<Lane> lane = nullptr;  // attached to this log when the stream is open
  uint32_t serial = 0;
  bool taken = false;  // the replica has taken it, and its resolution follows
};

class Openings {
 public:
  using Opening = StreamRequest;
  // The replica knows these requests under the tags of a lane with this id.
  static constexpr uint32_t kLaneId = UINT32_MAX >> 1;
  using Attach = std::function<void(std::shared_ptr<Lane>)>;

  Openings(replication::Replica& replica, threads::WaitingRoom& waiting_room)
      : replica_(replica), waiting_room_(waiting_room) {
    waiting_.reserve(64);
  }

  void add(Opening opening) { waiting_.push_back(std::move(opening)); }
  bool empty() const { return waiting_.empty(); }
  // Submits the requests that the replica has not taken yet, and ends those whose time is up.
  void advance(uint64_t now_ns);
  // The lane of a stream that is open now goes to `attach`, before its caller is answered.
  void resolve(const replication::Resolution& resolution, const Attach& attach);
  // A stream that waits for this replica to lead needs no turn before the next election.
  bool calm(bool leads) const;
  uint64_t due_ns() const;  // the next deadline
  void close();

 private:
  replication::Replica& replica_;
  threads::WaitingRoom& waiting_room_;
  std::vector<Opening> waiting_;
  uint32_t serial_ = 0;
};

}  // namespace caisson::engine
