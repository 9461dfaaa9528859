// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/fabrics/upkeep.hpp"

#include "pmem/disk_file.hpp"
#include "pmem/file_region.hpp"

namespace caisson::engine {

void Upkeep::look_at_file() {
  region_.look_at_name();
  if (disk_ != nullptr) disk_->look_at_size();
}

bool Upkeep::file_deleted() const { return region_.deleted(); }

bool Upkeep::release() {
  if (!disconnect() || (disk_ != nullptr && !disk_->finish())) return false;
  region_.release_lock();
  return true;
}

}  // namespace caisson::engine
