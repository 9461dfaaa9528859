// SPDX-License-Identifier: BSD-3-Clause
#include "core/log/remembered.hpp"

#include <algorithm>

namespace caisson::log {

void Remembered::learn(const Remembered& seen) {
  if (seen.incarnation.value == 0) return;
  if (incarnation.value == 0 || region_id != seen.region_id) {
    *this = seen;
    return;
  }
  incarnation = std::max(incarnation, seen.incarnation);
  promised = std::max(promised, seen.promised);
  committed = std::max(committed, seen.committed);
}

Remembered remembered_of(const Superblock& superblock) {
  // Release 0.1.0 knows a region by its birth alone.
  const uint64_t id = superblock.region_id != 0 ? superblock.region_id : superblock.birth;
  return {id, superblock.incarnation, superblock.promised, superblock.committed};
}

bool forgot(const Remembered& was, const Remembered& opened, const Remembered& found) {
  if (was.incarnation.value == 0 || was.region_id != found.region_id) return false;
  if (was.incarnation > found.incarnation) return true;
  // A promise of an earlier process must have been in the region when this process opened it.
  // Promises that this process has made since do not replace it.
  return was.promised > (was.incarnation < found.incarnation ? opened : found).promised;
}

bool went_back(const Remembered& was, const Superblock& found) {
  Remembered now = remembered_of(found);
  // A founder's region gets its id only when it is first opened. A file without an id therefore
  // counts as an older copy of the remembered region.
  if (now.region_id == 0) now.region_id = was.region_id;
  if (forgot(was, now, now)) return true;
  const Position evidence =
      std::max({found.committed, found.validated.position, found.damaged_through});
  return was.region_id == now.region_id && was.committed > evidence;
}

}  // namespace caisson::log
