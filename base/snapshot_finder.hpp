// SPDX-License-Identifier: BSD-3-Clause
// Finds the whole snapshots among the entries of a recipe's log, without knowing the recipe.
#pragma once

#include <algorithm>
#include <map>

#include "base/recipe_record_format.hpp"
#include "caisson/types.hpp"

namespace caisson::recipes {

class SnapshotFinder {
 public:
  // Takes the entries of clients in the order of the log.
  void take(uint64_t client, std::string_view payload) {
    Record record;
    if (read_record(payload, record) != Code::ok || record.kind != Record::Kind::snapshot_part)
      return;
    const std::pair key{record.number, client};
    // The saved state begins with the token of the entry that has begun the round.
    if (Token began; record.first == 0 && Decoder(record.bytes)(began))
      rounds_.try_emplace(key, began.position);
    const auto round = rounds_.find(key);
    if (round == rounds_.end() || record.first != round->second.found_bytes) return;
    round->second.found_bytes += record.bytes.size();
    if (round->second.found_bytes != record.second) return;
    latest_ = std::max(latest_, round->second.began);
    rounds_.erase(round);
  }
  // Where the latest whole snapshot begins. The recipe needs no earlier entry. 0: none was found.
  Position latest() const { return latest_; }

 private:
  struct Round {
    Position began;
    uint64_t found_bytes = 0;
  };
  std::map<std::pair<uint64_t, uint64_t>, Round> rounds_;  // by their number and their author
  Position latest_;
};

}  // namespace caisson::recipes
