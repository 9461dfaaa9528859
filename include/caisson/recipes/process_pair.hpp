// SPDX-License-Identifier: BSD-3-Clause
// A primary and its backups. The primary does the work, and a backup goes on from the last state
// that the primary has made durable. state_machine.hpp lists the errors of every call.
//
//  - In the style of 1984, the primary calls checkpoint() after each step. A takeover loses no
//  step.
//  - In the style of 1986, it calls note() for each step, and commit() before it answers. A
//  takeover
//    loses the steps after the last commit. A checkpoint now and then keeps the records few.
//
// Each call of the primary renews its lease. After a takeover they fail with `fenced`.
#pragma once

#include <vector>

#include "caisson/recipes/state_machine.hpp"

namespace caisson::recipes {

struct Takeover {
  Token token;                       // greater than that of every earlier primary
  std::string checkpoint;            // empty if there was none
  std::vector<std::string> records;  // committed after the checkpoint; redo them in this order
  auto fields() { return std::tie(token, checkpoint, records); }
};

class ProcessPair : public Handle {
 public:
  static Result<ProcessPair> open(Log& log, const Options& options = {});

  // Waits as a backup until there is no primary, and becomes the primary. A primary that is silent
  // for `ttl_ns` loses its role. busy: another one kept it for all of `wait_ns`.
  Result<Takeover> take_over(uint64_t ttl_ns, uint64_t wait_ns);

  // Replaces the checkpoint and all records, also those that are only noted.
  Result<void> checkpoint(std::string_view state);
  void note(std::string_view record) { noted_.emplace_back(record); }
  // Makes the noted records durable, all or none. Without records it only renews the lease. The
  // records stay noted if the command was not taken, as after `again`, no_space or too_large.
  Result<void> commit();
  Result<void> step_down();  // a backup takes over at once

 private:
  explicit ProcessPair(Handle handle) : Handle(std::move(handle)) {}
  Lease role_;
  std::vector<std::string> noted_;
};

}  // namespace caisson::recipes
