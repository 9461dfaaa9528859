// SPDX-License-Identifier: BSD-3-Clause
// Settings that have to be equal on all nodes (R64). Each node sends its own first on each link
// that it dials. The other node takes nothing from a peer whose settings differ.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "caisson/types.hpp"

namespace caisson::links {

struct Setting {
  std::string value;    // plain text, for people
  bool binding = true;  // false: it counts only if the other side's setting is binding
  bool operator==(const Setting&) const = default;
};
using Settings = std::map<std::string, Setting>;  // by key

struct Difference {
  ReplicaId peer;
  std::string key;
  std::string ours;
  std::string theirs;
  bool operator==(const Difference&) const = default;
};

// A key that only one side has is no difference, because the other may be of an older release.
std::vector<Difference> compare(const Settings& ours, ReplicaId peer, const Settings& theirs);
// Names the key, both nodes, their values, and the cure.
std::string describe(const Difference& difference, ReplicaId self);

// The key of the backup from which a log was restored ends with this.
inline constexpr std::string_view kBackupKeyEnd = ".backup";

}  // namespace caisson::links
