// SPDX-License-Identifier: BSD-3-Clause
#include "tools/backup/backup_archive.hpp"

#include <thread>

#include "base/text.hpp"
#include "core/archive/segment_reader.hpp"
#include "tools/shared/files.hpp"

namespace caisson::tools {

namespace {

// A node deletes segments a moment before it writes the time mark that says so.
constexpr int kLooks = 10;
constexpr auto kLookPause = std::chrono::milliseconds(100);

bool is_same_and_sound(archive::Folder& folder, const archive::Segment& wanted) {
  auto file = folder.open(wanted.name(), archive::Folder::Use::read);
  const auto found = file ? archive::examine(**file) : tl::unexpected(file.error());
  if (!found || !found->segment.finished || found->segment.damaged ||
      found->segment.end != wanted.end || found->segment.summary.before != wanted.summary.before) {
    return false;
  }
  archive::SegmentReader reader(std::move(*file), found->segment);
  Code code = Code::ok;
  for (log::EntryView entry; code == Code::ok;) code = reader.next(entry);
  return code == Code::not_yet;
}

// False: the segment has to be copied, for example because `base` lies on another file system.
bool link_from(const std::filesystem::path& base, const archive::Segment& segment,
               const std::filesystem::path& to) {
  if (base.empty() || !is_same_and_sound(*archive::folder_at(base), segment)) return false;
  std::error_code error;
  std::filesystem::create_hard_link(base / segment.name(), to / segment.name(), error);
  return !error;
}

}  // namespace

Result<std::optional<archive::StoredArchive>> archive_before(const engine::CopiedLog& log,
                                                             const std::string& directory) {
  const auto in_ring = log.archive_mark();
  for (int look = 1;; ++look) {
    auto stored = archive::StoredArchive::open(directory, log.report.original, log.superblock.trim);
    if (!stored) return tl::unexpected(stored.error());
    const log::TimeMark latest = stored->latest_mark().mark;
    if (!in_ring && latest.archived == 0) return std::nullopt;
    // A later trim may have deleted entries that were still there at the end of the copy.
    const Position lacks_through = stored->before().position;
    if (lacks_through.value <= std::max(latest.trimmed, in_ring ? in_ring->trimmed : 0)) {
      if (in_ring) stored->leave_out_through(Position{in_ring->trimmed});
      if (stored->segments().empty()) return std::nullopt;
      return std::move(*stored);
    }
    if (look == kLooks) {
      return fail(
          Code::damaged,
          formatted("the archive in {} lacks entry {}: wait until the replica has fetched it "
                    "(caisson status), back up another replica, or, if it has a ring, copy only "
                    "that, with --without-archive",
                    directory, lacks_through));
    }
    std::this_thread::sleep_for(kLookPause);
  }
}

// The latest segment comes first, because a retention deletes the oldest ones meanwhile.
Result<std::optional<archive::StoredArchive>> copy_archive(const engine::CopiedLog& log,
                                                           const std::string& directory,
                                                           const std::filesystem::path& to,
                                                           const std::filesystem::path& base) {
  auto from = archive_before(log, directory);
  if (!from || !*from) return from;
  if (auto made = make_directories(to); !made) return tl::unexpected(made.error());
  const auto folder = archive::folder_at(to);
  const archive::Segments& segments = (*from)->segments();
  for (auto segment = segments.rbegin(); segment != segments.rend(); ++segment) {
    if (link_from(base, *segment, to)) continue;
    const auto copied = (*from)->copy(*segment, *folder);
    if (copied) continue;
    if (copied.error().code != Code::not_found) return tl::unexpected(copied.error());
    const auto left = archive_before(log, directory);
    if (!left) return left;
    if (*left && (*left)->before().position < segment->end.position)
      return tl::unexpected(copied.error());
    break;
  }
  if (auto named = folder->flush(); !named) return tl::unexpected(named.error());
  auto copies = archive::StoredArchive::open(to, log.report.original, log.superblock.trim);
  if (!copies) return tl::unexpected(copies.error());
  if (!copies->segments().empty()) return std::move(*copies);
  std::error_code ignored;
  std::filesystem::remove(to, ignored);
  return std::nullopt;
}

}  // namespace caisson::tools
