// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/settings.hpp"

#include "base/text.hpp"

namespace caisson::engine {

std::vector<Difference> compare(const Settings& ours, ReplicaId peer, const Settings& theirs) {
  std::vector<Difference> found;
  for (const auto& [key, own] : ours) {
    const auto other = theirs.find(key);
    if (other == theirs.end() || other->second.value == own.value) continue;
    if (own.binding || other->second.binding)
      found.push_back({peer, key, own.value, other->second.value});
  }
  return found;
}

std::string describe(const Difference& difference, ReplicaId self) {
  const std::string peer = formatted("replica {}", difference.peer);
  return formatted(
      "{} is refused, because {} is {} there, and {} at replica {}: {}", peer, difference.key,
      difference.theirs, difference.ours, self,
      difference.key.ends_with(kBackupKeyEnd)
          ? "move the data of the node that differs away, and restore the same backup on every "
            "founding node"
          : "correct the file of the node that differs. If its regions were made with the "
            "wrong "
            "value, move them away, and create them again (with --join once the log has had a "
            "leader)");
}

}  // namespace caisson::engine
