// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/archive/archive_end.hpp"

#include <utility>

#include "base/shell_word.hpp"
#include "base/text.hpp"
#include "core/archive/holes.hpp"
#include "core/engine/files/log_backend.hpp"

namespace caisson::engine {

namespace {

// A ring begins before its last checkpoint, which has the streams and names of all earlier entries.
Result<void> find_ring(const archive::StoredArchive& stored, log::Superblock& found) {
  log::Cursor at = found.trim = found.validated = stored.before();
  bool checkpoint = false;  // in this batch
  return stored.for_each([&](const log::EntryHeader& header, std::span<const std::byte> payload) {
    at = {Position{header.position}, at.end + log::entry_bytes(payload.size()), Term{header.term},
          header.chain};
    checkpoint = checkpoint || static_cast<log::Kind>(header.kind) == log::Kind::checkpoint;
    if ((header.flags & log::kFlagBatchEnd) == 0) return;
    // A log without streams has no checkpoints.
    if (std::exchange(checkpoint, false) || at.end - found.trim.end > found.ring_bytes)
      found.trim = found.validated;
    found.validated = at;
    found.membership.view = View{header.view};
  });
}

Result<void> expect_no_hole(archive::Folder& folder, const archive::Segment& last) {
  const auto all =
      folder.open(last.name(), archive::Folder::Use::read).and_then([&](const auto& file) {
        return archive::read_past_holes(*file, last);
      });
  if (!all) return tl::unexpected(all.error());
  if (all->end.position <= last.end.position + 1) return {};
  return fail(
      Code::damaged,
      formatted(
          "entry {} of the archive is corrupt, and entries follow it through {}: use another "
          "replica. To give them up, keep a copy of the file, and cut it: truncate --size {} {}",
          last.end.position + 1, all->end.position, last.summary.place_of(last.end.end),
          shell_word(folder.path() + "/" + last.name())));
}

}  // namespace

Result<ArchiveEnd> end_of_archive(const EngineOptions& options, const LogOptions& log) {
  log::Superblock found;
  found.identity = {options.cluster, log.id};
  found.replica = options.replica;
  found.ring_bytes = log.ring_bytes;
  found.level = log::kFormatLevelMax;  // an archive does not say at which level its log was
  found.membership.voters = voters_of(options);
  found.membership.quorum = quorum_of(log);
  const auto inventory = archive::take_inventory(*archive::folder_at(log.archive), found.identity);
  if (!inventory) return tl::unexpected(inventory.error());
  if (inventory->segments.empty()) {
    return fail(Code::not_found, formatted("replica {} has no segment of log '{}': name another "
                                           "replica, or another log with --log",
                                           options.replica, log.name));
  }
  if (auto whole = expect_no_hole(*archive::folder_at(log.archive), inventory->segments.back());
      !whole)
    return tl::unexpected(whole.error());
  auto stored =
      archive::StoredArchive::open(log.archive, found.identity, inventory->segments.back().end);
  if (!stored) return tl::unexpected(stored.error());
  if (auto read = find_ring(*stored, found); !read) return tl::unexpected(read.error());
  if (const uint64_t bytes = found.validated.end - found.trim.end; bytes > log.ring_bytes) {
    return fail(Code::too_large,
                formatted("the last batch in the archive of log '{}' has {} bytes, which is more "
                          "than its ring: raise ring_bytes of that log",
                          log.name, bytes));
  }
  found.committed = found.validated.position;
  stored->leave_out_through(found.trim.position);
  return ArchiveEnd{std::move(*stored), found};
}

}  // namespace caisson::engine
