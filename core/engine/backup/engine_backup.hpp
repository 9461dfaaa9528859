// SPDX-License-Identifier: BSD-3-Clause
// Copies a log up to a position while the log goes on (R43). engine_restore.hpp makes new logs of
// such copies.
//
// A backup is a region file of its own. It has the entries at their old offsets, and a superblock
// that ends at the last position of the backup. Its cluster is the original's with every bit
// inverted, so that no node ever opens it as a replica's region. A restored log has the identity of
// its new cluster. Links and regions of the two logs therefore never mix.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "caisson/options.hpp"
#include "caisson/subscription.hpp"
#include "caisson/types.hpp"
#include "core/archive/stored.hpp"
#include "core/log/log_state.hpp"
#include "core/log/quorum.hpp"
#include "core/log/superblock_format.hpp"
#include "pmem/region.hpp"

namespace caisson::engine {

struct BackupReport {
  LogIdentity original;
  Position trimmed;  // the first entry in the backup follows this position
  Position through;  // the last entry; everything up to it was committed
  uint64_t entries = 0;
  uint64_t bytes = 0;  // of entries
  uint64_t ring_bytes = 0;
  log::QuorumSystem quorum;  // of the original, and of each log that is restored from it (R17)
};

// The entries in a backup's file.
struct CopiedLog {
  log::Superblock superblock;  // `validated` is the last committed entry
  const pmem::Region* region = nullptr;
  std::shared_ptr<const log::LogState> state;
  log::Cursor tail;  // in a draft, entries that are not known to be committed may follow
  BackupReport report;
  std::optional<archive::StoredArchive> archive{};  // the entries before these (R53)

  using Visit = std::function<void(const log::EntryHeader&, std::span<const std::byte> payload)>;
  // Visits all entries through the tail. False: the file has changed since it was verified.
  bool for_each(const Visit& visit) const;
  // 0: it lies below the trim point, or beyond the tail.
  Term term_at(Position position) const { return state->term_at(position); }
  // The last time mark through `report.through`, if it says that the log has archives.
  std::optional<log::TimeMark> archive_mark() const;
  bool has_stream(uint64_t client) const;  // also if all entries of the client are trimmed
};

// An entry of a client, as a subscription would deliver it.
inline Entry entry_of(const log::EntryHeader& header, std::span<const std::byte> payload) {
  return {Position{header.position},
          Term{header.term},
          {header.client, header.incarnation, header.sequence},
          payload};
}

// A copy of a log that is no backup yet, because its end is still open. The destructor deletes the
// file of a draft that was not finished.
class BackupDraft {
 public:
  // Copies this node's region of `log` into a new `file`, whether the node runs or not. `earlier`,
  // if given, is a superblock of that region: the copy begins at its trim point, if the ring still
  // has these entries. exists · amnesia: there is no region · not_found: the replica has never
  // been admitted · damaged: the region is damaged, or was trimmed faster than it could be copied ·
  // no_space …
  static Result<std::unique_ptr<BackupDraft>> copy(const EngineOptions& options,
                                                   const LogOptions& log, const std::string& file,
                                                   const log::Superblock* earlier = nullptr);
  // The same from the archive alone, which the caller then adds for the earlier entries (R71).
  // not_found: it has no entry · damaged.
  static Result<std::unique_ptr<BackupDraft>> copy_archive_end(const EngineOptions& options,
                                                               const LogOptions& log,
                                                               const std::string& file);
  BackupDraft(std::string file, std::unique_ptr<pmem::Region> region)
      : file_(std::move(file)), region_(std::move(region)) {}
  ~BackupDraft();
  BackupDraft(const BackupDraft&) = delete;
  BackupDraft& operator=(const BackupDraft&) = delete;

  const CopiedLog& log() const { return log_; }
  void set_archive(archive::StoredArchive archive) { log_.archive = std::move(archive); }
  void set_format_level(uint32_t level) { log_.superblock.level = level; }
  // Makes the backup, which ends with the last whole batch through `through`. Every entry up to
  // there has to be committed.
  Result<BackupReport> finish(Position through);

  // Copies the entries of `from` after the trim point of `superblock`. again: they were overwritten
  // meanwhile.
  Result<void> fill(const log::Ring& from, const log::Superblock& superblock, Position committed);

 private:
  const std::string file_;
  const std::unique_ptr<pmem::Region> region_;
  CopiedLog log_;
  bool finished_ = false;
};

struct OpenBackup {
  std::unique_ptr<const pmem::Region> region;
  CopiedLog log;
};
// Reads a whole backup. damaged: it has changed since it was written · invalid: it is no backup.
Result<OpenBackup> open_backup(const std::string& file);
// Where the segments of the backup in `file` lie, if it has any.
std::string archive_beside(const std::string& file);

}  // namespace caisson::engine
