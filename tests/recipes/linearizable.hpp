// SPDX-License-Identifier: BSD-3-Clause
// Judges a history of a map with three keys, by the search of Wing and Gong with Lowe's memory of
// the states that have failed. It shares no code with the map.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <set>
#include <span>
#include <vector>

namespace caisson::recipes {

struct Call {
  // `move` reads `key`, and writes `value` to it and to the next key, in one transaction.
  enum class Kind : uint8_t { put, get, compare_and_set, increment, move };
  Kind kind = Kind::get;
  size_t key = 0;
  int64_t value = 0;
  int64_t expected = 0;
  int64_t result = 0;
  uint64_t begun = 0;  // on one counter; 0: the call was never made
  uint64_t ended =
      0;  // 0: its process was killed, so it may take effect at any later time, or never
};

class LinearizableSearch {
 public:
  explicit LinearizableSearch(std::span<const Call> history) {
    std::ranges::copy_if(history, std::back_inserter(calls_), [](const Call& call) {
      return call.begun != 0 && (call.ended != 0 || call.kind != Call::Kind::get);
    });
    std::ranges::sort(calls_, {}, &Call::begun);
  }

  bool succeeds() const {
    std::set<Node> seen{Node{}};
    for (std::vector<Node> open{Node{}}; !open.empty();) {
      const Node node = std::move(open.back());
      open.pop_back();
      std::vector<size_t> candidates = node.skipped;
      uint64_t first_end = UINT64_MAX;
      const auto limit = [&](size_t i) {
        if (calls_[i].ended != 0) first_end = std::min(first_end, calls_[i].ended);
      };
      std::ranges::for_each(candidates, limit);
      for (size_t i = node.next; i < calls_.size() && calls_[i].begun < first_end; ++i)
        limit(candidates.emplace_back(i));
      if (first_end == UINT64_MAX) return true;
      for (const size_t i : candidates) {
        Node after = node;
        if (calls_[i].begun > first_end || !play(calls_[i], after.values)) continue;
        for (; after.next <= i; ++after.next) after.skipped.push_back(after.next);
        std::erase(after.skipped, i);
        if (seen.insert(after).second) open.push_back(std::move(after));
      }
    }
    return false;
  }

 private:
  // All calls before `next` have taken effect, except the skipped ones.
  struct Node {
    size_t next = 0;
    std::vector<size_t> skipped;
    std::array<int64_t, 3> values{};
    auto operator<=>(const Node&) const = default;
  };

  static bool play(const Call& call, std::array<int64_t, 3>& values) {
    int64_t& value = values.at(call.key);
    int64_t result = 0;
    switch (call.kind) {
      case Call::Kind::put: value = call.value; break;
      case Call::Kind::get: result = value; break;
      case Call::Kind::compare_and_set:
        result = value == call.expected ? 1 : 0;
        if (result == 1) value = call.value;
        break;
      case Call::Kind::increment: result = ++value; break;
      case Call::Kind::move:
        result = value;
        value = values.at((call.key + 1) % 3) = call.value;
        break;
    }
    return call.ended == 0 || result == call.result;
  }

  std::vector<Call> calls_;
};

}  // namespace caisson::recipes
