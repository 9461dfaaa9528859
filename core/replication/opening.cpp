// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/opening.hpp"

#include <bit>
#include <string>

#include "base/text.hpp"
#include "core/log/entry_format.hpp"
#include "core/log/remembered.hpp"

namespace caisson::replication {

namespace {

Code validate_options(const ReplicaOptions& options, uint64_t ring_bytes) {
  const bool powers = std::has_single_bit(options.outstanding_max) && options.stream_window > 1 &&
                      std::has_single_bit(options.stream_window) && std::has_single_bit(ring_bytes);
  const bool fits = log::entry_bytes(options.entry_bytes_max) <= ring_bytes / 4;
  return powers && fits ? Code::ok : Code::invalid;
}

}  // namespace

ReplicaOptions completed(ReplicaOptions options, uint64_t ring_bytes) {
  if (options.unvalidated_bytes_max == 0) options.unvalidated_bytes_max = ring_bytes / 2;
  if (options.standby_bounds.bytes == 0) options.standby_bounds.bytes = ring_bytes / 4;
  if (options.cursor_persist_bytes == 0) options.cursor_persist_bytes = ring_bytes / 16;
  if (options.name_entries == 0) options.name_entries = log::default_name_entries(ring_bytes);
  return options;
}

Result<log::Superblock> expect_openable(const ReplicaOptions& options, const pmem::Region& region) {
  if (validate_options(options, region.geometry().ring_bytes) != Code::ok) {
    return fail(Code::invalid,
                "replica: limits must be powers of two, and four of the largest entries must fit "
                "into the ring");
  }
  const auto bytes = region.read_superblock();
  if (!bytes.has_value()) return tl::unexpected(bytes.error());
  const auto superblock = log::decode_superblock(*bytes);
  if (!superblock.has_value()) return tl::unexpected(superblock.error());
  if (superblock->identity != options.identity || superblock->replica != options.self) {
    return fail(
        Code::wrong_cluster,
        formatted("the region holds replica {} of log {}, which is not the configured replica of "
                  "this cluster. Point the configuration at the replica's own data directory, "
                  "or move this one away if its replica has left for good",
                  superblock->replica, superblock->identity.log));
  }
  if (superblock->ring_bytes != region.geometry().ring_bytes) {
    return fail(Code::damaged, "superblock and region disagree on the size of the ring");
  }
  if (superblock->damaged_through == log::kForgotten) {
    return fail(Code::amnesia,
                "its region went back in time, as another replica has proven. It has forgotten "
                "what it acknowledged since, and has no vote");
  }
  if (log::went_back(options.remembered, *superblock)) {  // an older copy has no vote (P27)
    const auto say = [](const log::Remembered& of) {
      return formatted("incarnation {}, promised term {}, committed through position {}",
                       of.incarnation, of.promised, of.committed);
    };
    return fail(Code::amnesia,
                "its region went back in time: it says " + say(log::remembered_of(*superblock)) +
                    ", and was at " + say(options.remembered) +
                    ". It has forgotten what it acknowledged since, and has no vote");
  }
  if (region.poisoned()) {
    return fail(Code::damaged,
                "a page of the region cannot be read any more, so this replica is poisoned");
  }
  return *superblock;
}

}  // namespace caisson::replication
