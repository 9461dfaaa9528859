// SPDX-License-Identifier: BSD-3-Clause
// The events of a simulation that are still to come.
#pragma once

#include <cstdint>
#include <functional>
#include <queue>
#include <utility>
#include <vector>

namespace caisson::transport::sim {

class Agenda {
 public:
  struct Event {
    uint64_t at_ns;
    uint64_t order;  // unique; decides between events of one instant
    std::function<void()> run;
  };

  bool empty() const { return keys_.empty(); }
  uint64_t next_ns() const { return empty() ? UINT64_MAX : keys_.top().at_ns; }

  void add(Event event) {
    if (free_slots_.empty()) {
      free_slots_.push_back(slots_.size());
      slots_.emplace_back();
    }
    slots_[free_slots_.back()].swap(event.run);
    keys_.push({event.at_ns, event.order, free_slots_.back()});
    free_slots_.pop_back();
  }

  // The agenda must not be empty.
  Event take_next() {
    const Key key = keys_.top();
    keys_.pop();
    free_slots_.push_back(key.slot);
    return {key.at_ns, key.order, std::move(slots_[key.slot])};
  }

 private:
  // The heap moves an element many times, and to move a function is slow.
  struct Key {
    uint64_t at_ns;
    uint64_t order;
    size_t slot;
    bool operator>(const Key& other) const {
      return at_ns != other.at_ns ? at_ns > other.at_ns : order > other.order;
    }
  };

  std::priority_queue<Key, std::vector<Key>, std::greater<Key>> keys_;
  std::vector<std::function<void()>> slots_;
  std::vector<size_t> free_slots_;
};

}  // namespace caisson::transport::sim
