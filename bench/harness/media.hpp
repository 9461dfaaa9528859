// SPDX-License-Identifier: BSD-3-Clause
// The fabric and the persistence of a benchmark's cluster.
#pragma once

#include "caisson/options.hpp"

namespace caisson::bench {

struct Media {
  bool tcp = false;
  PersistenceMode persistence = PersistenceMode::emulated;

  bool on_disks() const { return persistence == PersistenceMode::disk; }
  FabricKind fabric() const { return tcp || on_disks() ? FabricKind::tcp : FabricKind::shm; }
};

}  // namespace caisson::bench
