// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/archive/archive_place.hpp"

#include <filesystem>

#include "base/files.hpp"
#include "base/shell_word.hpp"
#include "base/text.hpp"
#include "core/archive/lineage.hpp"
#include "core/engine/files/engine_directory.hpp"
#include "pmem/region_place.hpp"

namespace caisson::engine {

namespace {

std::string archive_note_path(const EngineOptions& options, const LogOptions& log) {
  return std::filesystem::path(region_path(options.directory, log.name))
      .replace_filename("has-archive");
}

archive::Segments segments_in_archive(const LogOptions& log) {
  if (log.archive.empty()) return {};
  return archive::take_inventory(*archive::folder_at(log.archive), std::nullopt)
      .value_or(archive::Inventory{})
      .segments;
}

bool archive_is_missing(const EngineOptions& options, const LogOptions& log) {
  return !log.archive.empty() && file_exists(archive_note_path(options, log)) &&
         !may_exist(log.archive + "/lock") && segments_in_archive(log).empty();
}

}  // namespace

Result<void> expect_archive_to_last(const EngineOptions& options, const LogOptions& log) {
  if (log.archive.empty() || options.persistence == PersistenceMode::emulated) return {};
  return pmem::expect_lasting_place(log.archive);
}

Result<void> expect_archive_in_place(const EngineOptions& options, const LogOptions& log) {
  if (const std::string note = archive_note_path(options, log);
      log.archive.empty() && file_exists(note)) {
    return fail(
        Code::invalid,
        formatted(
            "log '{}' has had an archive on this node, but its [[log]] lacks the key archive now: "
            "add the key again. To go on without the archive, and as no copy of the log: rm {}",
            log.name, shell_word(note)));
  }
  if (!archive_is_missing(options, log)) return {};
  std::string notes = shell_word(archive_note_path(options, log));
  for (const LogOptions& other : options.logs) {
    if (other.name != log.name && archive_is_missing(options, other))
      notes += " " + shell_word(archive_note_path(options, other));
  }
  return fail(
      Code::not_found,
      formatted(
          "the archive of log '{}' is missing in {}: mount its disk, or correct the key archive. "
          "If it is lost for good, let the replica fetch a new one from its peers: rm {}",
          log.name, log.archive, notes));
}

// A full disk must not keep the replica from starting. The next start tries again.
void note_archive(const EngineOptions& options, const LogOptions& log) {
  const std::string note = archive_note_path(options, log);
  if (!log.archive.empty() && !file_exists(note) && sync_names(log.archive) == 0)
    (void)make_mark(note);
}

std::string how_to_begin_anew(const EngineOptions& options) {
  std::string held;
  for (const LogOptions& log : options.logs) {
    const archive::Segments segments = segments_in_archive(log);
    if (segments.empty()) continue;
    held += formatted("the archive in {} has the positions {} to {}; ", log.archive,
                      segments.front().before() + 1, segments.back().end.position);
  }
  if (held.empty()) return "to begin anew, remove the data directories of every replica";
  return held +
         "if all regions are lost, make a new cluster of that (caisson backup make --from-archive, "
         "caisson restore)";
}

}  // namespace caisson::engine
