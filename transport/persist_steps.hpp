// SPDX-License-Identifier: BSD-3-Clause
// Persists a replica's own ring in steps, one at a time. Bytes stored while a step runs join the
// next one, so a slow medium persists in groups, without a timer.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

namespace caisson::transport {

// A Mark is what the fabric may report once a step is complete. `Region` is pmem::Region, or a
// final class of it, whose calls are then inlined.
template <class Mark>
class PersistSteps {
 public:
  // `mark` describes all that was stored so far.
  void want(const Mark& mark) { wanted_ = mark; }

  // Begins the wanted step, unless one runs.
  template <class Region>
  void begin(Region& region) {
    if (running_ || !wanted_) return;
    running_ = std::exchange(wanted_, std::nullopt);
    step_ = region.begin_persist();
  }

  // The newest mark that has become persistent since the last call.
  template <class Region>
  std::optional<Mark> poll(Region& region) {
    std::optional<Mark> done;
    for (begin(region); running_ && region.persisted(step_); begin(region)) {
      done = std::exchange(running_, std::nullopt);
    }
    // The bytes may lie in a page that stands in for a lost one (R44).
    if (done && region.poisoned()) return std::nullopt;
    return done;
  }

 private:
  std::optional<Mark> wanted_;
  std::optional<Mark> running_;
  uint64_t step_ = 0;
};

}  // namespace caisson::transport
