// SPDX-License-Identifier: BSD-3-Clause
// The words for a setting that differs between two nodes (R64).
#pragma once

#include <string>
#include <string_view>

#include "base/text.hpp"
#include "caisson/types.hpp"

namespace caisson::control {

constexpr const char* difference_cure(bool of_backup) {
  return of_backup ? "move the data of the node that differs away, and restore the same backup on "
                     "every founding node"
                   : "correct the file of the node that differs. If its regions were made with the "
                     "wrong value, move them away, and create them again (with --join once the log "
                     "has had a leader)";
}

// The description of a difference begins with this.
inline std::string difference_head(ReplicaId peer, std::string_view key) {
  return formatted("replica {} is refused, because {} is ", peer, key);
}

}  // namespace caisson::control
