// SPDX-License-Identifier: BSD-3-Clause
// The directory of a backup: reads it, judges it, and prints it.
//
//   backup.json     the list of logs; written last, so a directory without it is no backup
//   LOG/backup      the entries
//   LOG/archive/    the segments with the entries before them
//   LOG/rocksdb/    the checkpoint of a RocksDB on that log
//   LOG/snapshot/   the snapshot of a store on that log
//   catalogue.record  if the cluster has a catalogue
//   restored-term   the term of the last restore, if that could write here
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "core/catalogue/catalogue.hpp"
#include "core/engine/backup/engine_backup.hpp"
#include "recipes/rocksdb/rocksdb_format.hpp"
#include "tools/shared/command.hpp"

namespace caisson::tools {

struct BackedUpLog {
  std::string name;
  engine::BackupReport report;
  Term term;  // of the last entry
  std::optional<recipes::Listing> checkpoint;
  std::optional<archive::StoredArchive> archive{};
  bool had_archives = false;       // the original
  bool from_archive = false;       // the copy was made without a region
  std::filesystem::path backup{};  // the directory that has this log, once it was read
};

struct Backup {
  std::vector<BackedUpLog> logs;      // in the order of the original's configuration
  std::optional<bool> cut;            // no entry lacks its cause in another log; nothing: unknown
  std::vector<std::string> warnings;  // what a cluster that is restored from it would lack
  catalogue::Catalogue catalogue{};   // version 0: the original had none
};

std::filesystem::path backup_list(const std::filesystem::path& backup);
std::filesystem::path backup_file(const std::filesystem::path& backup, const std::string& log);
std::filesystem::path backup_checkpoint(const std::filesystem::path& backup, const std::string& log,
                                        recipes::CheckpointKind kind);

// As `cluster start --quorum` takes it.
std::string quorum_word(log::QuorumSystem quorum);
// The kind of state in this log, if it cannot be built from these entries alone.
std::optional<recipes::CheckpointKind> needed_checkpoint(const engine::CopiedLog& log);
// A log that is restored from this copy has only the entries after this position.
Position restored_after(const engine::CopiedLog& log);
// True if the entries after the checkpoint are those of `log`.
bool continues(const engine::CopiedLog& log, const recipes::Listing& checkpoint);

Result<void> write_backup_list(const std::filesystem::path& backup,
                               const std::vector<BackedUpLog>& logs,
                               const std::vector<std::string>& stale);
// The option --from, which may name several backups of one cluster.
void add_backup_parts(CLI::App* command, std::vector<std::string>& parts);
// Reads every byte that counts, and compares it with the list. Several parts are joined, with the
// newest catalogue and the longest copy of each log. damaged · invalid · wrong_version ·
// wrong_cluster: the parts do not belong together.
Result<Backup> read_backup(const std::vector<std::string>& parts);
// The logs of the catalogue that are not among `logs`, each after a space.
std::string logs_lacking(const catalogue::Catalogue& catalogue,
                         const std::vector<std::string>& logs);

// `verb` says what has become of each log. `more` has further members of the JSON object.
void print_backup(const Backup& backup, const char* verb, bool json,
                  const Json& more = Json::object());

}  // namespace caisson::tools
