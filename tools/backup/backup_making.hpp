// SPDX-License-Identifier: BSD-3-Clause
// Makes a backup: chooses a replica for each log, copies the logs and the files of their states,
// and ends them at a consistent cut.
#pragma once

#include <CLI/CLI.hpp>
#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "caisson/types.hpp"
#include "core/catalogue/catalogue.hpp"
#include "tools/shared/lost_regions.hpp"
#include "tools/shared/options.hpp"

namespace caisson::tools {

// The replica and the logs to copy.
struct BackupSource {
  LogChoice choice;
  unsigned replica = 0;                  // 0: for each log, the one that has got farthest
  std::vector<std::string> checkpoints;  // the values of --rocksdb
  bool without_archive = false;
  bool from_archive = false;
  // The backup notes these logs as behind. An empty name stands for the catalogue.
  std::vector<std::string> stale;
  std::string base;  // an earlier backup, whose segments need not be copied again
};
// --dir, --config, --replica and --log.
void add_backup_source(CLI::App* command, BackupSource& source, const std::string& of_log);

// The directory that the values of --rocksdb, each DIR or LOG=DIR, name for each of `logs`.
// invalid: a value names no such log.
Result<std::map<std::string, std::string>> checkpoint_directories(
    const std::vector<std::string>& values, const std::vector<std::string>& logs);

// Logs whose files were lost while processes use them. They are copied from these processes.
std::vector<LostLog> lost_of(const BackupSource& source);
// The copies that make_backup() would make now.
struct BackupPlan {
  struct Copy {
    EngineOptions node;
    LogOptions log;
  };
  std::vector<Copy> copies;  // without those from the memory of processes, or from archives
  std::vector<std::string> logs;
  catalogue::Catalogue catalogue;
};
Result<BackupPlan> plan_backup(const BackupSource& source, const std::vector<LostLog>& lost);
// After an error, no copy is left.
Result<void> make_backup(const BackupSource& source, const std::vector<LostLog>& lost,
                         const std::filesystem::path& to);

}  // namespace caisson::tools
