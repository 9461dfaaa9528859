// SPDX-License-Identifier: BSD-3-Clause
// Repairs an entry of our own ring that became corrupt, from our file on a disk or from the copy of
// a peer (R44).
#pragma once

#include <cstddef>
#include <functional>
#include <vector>

#include "caisson/types.hpp"
#include "core/replication/context.hpp"

namespace caisson::replication {

class Mender {
 public:
  explicit Mender(Context& context) : c_(context) {}

  // Repairs the corrupt entry after `at` in our own log. The entry ends at `end` or before. True
  // if it is whole now.
  bool mend(const log::Cursor& at, Offset end);

 private:
  // Reads bytes of another copy of the log. False: they cannot be read now.
  using Read = std::function<bool(Offset at, void* into, size_t bytes)>;

  bool mend_from(const Read& read, const log::Cursor& at, Offset end);
  bool fetch(const Read& read, const log::Cursor& at, Offset end);
  [[nodiscard]] Code store_differing(const log::Cursor& at);

  Context& c_;
  std::vector<std::byte> fetched_;  // the entry as the other copy holds it
};

}  // namespace caisson::replication
