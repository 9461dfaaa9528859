// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/settings.hpp"

#include "base/text.hpp"
#include "core/control/differences.hpp"

namespace caisson::links {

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
  return control::difference_head(difference.peer, difference.key) +
         formatted("{} there, and {} at replica {}: {}", difference.theirs, difference.ours, self,
                   control::difference_cure(difference.key.ends_with(kBackupKeyEnd)));
}

}  // namespace caisson::links
