// SPDX-License-Identifier: BSD-3-Clause
// Persists a replica's own ring in steps, one at a time. Bytes stored while a step runs join the
// next one, so a slow medium persists in groups, without a timer.
#pragma once

#include <cstdint>

namespace caisson::transport {

// A Mark is what the fabric may report once a step is complete. `Region` is pmem::Region, or a
// final class of it, whose calls are then inlined.
template <class Mark>
class PersistSteps {
 public:
  // `mark` describes all that was stored so far.
  void want(const Mark& mark) {
    wanted_ = mark;
    wants_ = true;
  }

  // Begins the wanted step, unless one runs.
  template <class Region>
  void begin(Region& region) {
    if (runs_ || !wants_) return;
    running_ = wanted_;
    runs_ = true;
    wants_ = false;
    step_ = region.begin_persist();
  }

  // The newest mark that has become persistent since the last call, or null. Valid until the next
  // call.
  template <class Region>
  const Mark* poll(Region& region) {
    bool completed = false;
    for (begin(region); runs_ && region.persisted(step_); begin(region)) {
      persisted_ = running_;
      runs_ = false;
      completed = true;
    }
    // The bytes may lie in a page that stands in for a lost one (R44).
    return completed && !region.poisoned() ? &persisted_ : nullptr;
  }

 private:
  // No std::optional: it is stored in pieces and copied whole, which waits for the store buffer.
  bool wants_ = false, runs_ = false;
  Mark wanted_{}, running_{}, persisted_{};
  uint64_t step_ = 0;
};

}  // namespace caisson::transport
