// SPDX-License-Identifier: BSD-3-Clause
// A primary and its backups. The primary does the work, and a backup goes on from the last state
// that the primary has made durable. state_machine.hpp lists the errors of every call.
//
// The primary saves its work in one of two styles, which "Building on Quicksand" dates:
//  - 1984: it calls checkpoint() with its state after each step. A takeover loses no step.
//  - 1986: it calls note() with a record of each step, and commit() before it answers. A takeover
//    loses the steps after the last commit. A checkpoint replaces all earlier records.
//
// Only checkpoint() and commit() renew the primary's lease; note() changes only local memory. Once
// the lease has ended, checkpoint(), commit() and step_down() fail with `fenced`.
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

  // Waits as a backup until there is no primary, and becomes the primary. A primary that does not
  // renew its lease for `ttl_ns` loses its role. Drops the noted records. busy: another primary
  // kept the role for all of `wait_ns`. After timed_out, repeat the call; if the first call got the
  // role, the second one waits for the end of that lease.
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
