// SPDX-License-Identifier: BSD-3-Clause
// Which refusals of a node make a client look for another one.
#pragma once

#include "core/client/leader_link.hpp"

namespace caisson::client {

// The node has lost its region or its disk, and so the lead. Other damage comes without a hint.
inline bool has_withdrawn(const protocol::Failed& failed) {
  return failed.code == Code::damaged && failed.hint.term != Term{};
}

}  // namespace caisson::client
