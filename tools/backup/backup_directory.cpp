// SPDX-License-Identifier: BSD-3-Clause
#include "tools/backup/backup_directory.hpp"

#include <cinttypes>
#include <cstdio>
#include <ranges>
#include <set>

#include "base/log_owner.hpp"
#include "base/text.hpp"
#include "core/config/config.hpp"
#include "core/engine/catalogue/node_options.hpp"
#include "core/engine/files/engine_directory.hpp"
#include "recipes/checkpoint/checkpoint_copy.hpp"
#include "tools/backup/backup_cut.hpp"
#include "tools/shared/files.hpp"

namespace caisson::tools {

namespace {

using engine::BackupReport;

constexpr int kBackupFormat = 2;

// A row of backup.json. The rows must never change their form, because `verify` compares them.
// Further facts are in the copy itself.
Json row_of(const std::string& log, const BackupReport& report) {
  return {{"log", log},
          {"id", report.original.log},
          {"cluster", config::to_hex(report.original.cluster)},
          {"trimmed", report.trimmed.value},
          {"through", report.through.value},
          {"entries", report.entries},
          {"bytes", report.bytes},
          {"ring_bytes", report.ring_bytes}};
}

tl::unexpected<Error> of_another_backup(const std::filesystem::path& backup,
                                        const std::filesystem::path& part) {
  return fail(Code::damaged, part.string() + " is not the copy that " +
                                 backup_list(backup).string() +
                                 " names: the two belong to different backups");
}

Result<Json> read_list(const std::filesystem::path& backup) {
  const std::filesystem::path list = backup_list(backup);
  const auto text = read_text(list);
  if (!text) return tl::unexpected(text.error());
  Json whole = Json::parse(*text, nullptr, false);
  std::set<std::string> names;
  const auto names_a_log = [&](const Json& row) {
    return row.is_object() && row.contains("log") && row["log"].is_string() &&
           config::log_name_allowed(row["log"].get<std::string>()) &&
           names.insert(row["log"]).second;
  };
  if (whole.is_object() && whole["format"].is_number() && whole["format"] > kBackupFormat) {
    return fail(Code::wrong_version, list.string() + " has a newer format: use a newer caisson");
  }
  if (whole.is_object() && whole["logs"].is_array() && !whole["logs"].empty() &&
      std::all_of(whole["logs"].begin(), whole["logs"].end(), names_a_log)) {
    return whole;
  }
  return fail(Code::invalid,
              list.string() + " is not the list of a backup: the backup is incomplete or damaged");
}

bool lists(const Json& whole, const char* key, const std::string& log) {
  const Json names = whole.value(key, Json());
  return std::count(names.begin(), names.end(), Json(log)) != 0;
}

Result<recipes::Listing> read_checkpoint(const std::filesystem::path& backup,
                                         const std::string& name, const engine::CopiedLog& log,
                                         recipes::CheckpointKind kind) {
  const std::filesystem::path directory = backup_checkpoint(backup, name, kind);
  auto listing = recipes::verify_checkpoint(directory);
  if (!listing && listing.error().code == Code::not_found) {
    return fail(Code::damaged, directory.string() + " is missing, so this backup lacks its " +
                                   title_of(kind) + ": use another one");
  }
  if (listing && (listing->kind != kind || !continues(log, *listing)))
    return of_another_backup(backup, directory);
  return listing;
}

// `listed` is the position before the first entry of the archive, or null.
Result<void> read_archive(const std::filesystem::path& backup, const Json& listed,
                          const engine::CopiedLog& log, Backup& found) {
  BackedUpLog& row = found.logs.back();
  const std::string directory = engine::archive_beside(backup_file(backup, row.name));
  const Position before = log.archive ? log.archive->before().position : log.report.trimmed;
  if (listed.is_number_unsigned() && listed < before.value) {
    return fail(Code::damaged, formatted("{} lacks the segment with entry {}: use another backup",
                                         directory, before));
  }
  if (listed != (log.archive ? Json(before.value) : Json()))
    return of_another_backup(backup, directory);
  const auto mark = log.archive_mark();
  row.archive = log.archive;
  row.had_archives = mark.has_value();
  if (log.archive) return log.archive->for_each([](const auto& /*header*/, auto /*payload*/) {});
  if (mark && mark->trimmed < log.report.trimmed.value) {
    found.warnings.push_back(
        formatted("this backup lacks the archive of log '{}', which has the entries {} to {}",
                  row.name, mark->trimmed + 1, log.report.trimmed));
  }
  return {};
}

// Releases up to 9bd5b93 copied one log after the other, and do not say that they made a cut.
// Neither are several backups one cut.
void judge_cut(const std::vector<LogTies>& ties, bool made_as_a_cut, Backup& backup) {
  const std::vector<std::string> splits = splits_of(ties);
  backup.cut = splits.empty();
  for (const std::string& split : splits) {
    backup.warnings.push_back("this backup is no consistent cut: " + split);
  }
  const auto unproven = participant_without_evidence(ties);
  if (made_as_a_cut || !unproven || !splits.empty()) return;
  backup.cut.reset();
  backup.warnings.push_back(
      "this backup may be no consistent cut: it has several parts, or an earlier release has made "
      "it, and all atomic commits of log '" +
      *unproven + "' are trimmed");
}

Json shown_row_of(const BackedUpLog& log) {
  Json row = row_of(log.name, log.report);
  row["quorum"] = quorum_word(log.report.quorum);
  row["archive"] = nullptr;
  if (log.archive) {
    row["archive"] = {{"from", log.archive->before().position.value + 1},
                      {"segments", log.archive->segments().size()},
                      {"bytes", log.archive->bytes()}};
  }
  for (const auto kind : recipes::kCheckpointKinds) row[word_of(kind)] = nullptr;
  if (log.checkpoint) {
    row[word_of(log.checkpoint->kind)] = {{"position", log.checkpoint->position.value},
                                          {"files", log.checkpoint->files.size()},
                                          {"bytes", log.checkpoint->bytes()}};
  }
  return row;
}

void print_row(const char* verb, const BackedUpLog& log) {
  const BackupReport& report = log.report;
  std::printf(
      "log %s: %s positions %" PRIu64 " to %" PRIu64 " (%" PRIu64 " entries, %s, quorum %s)\n",
      log.name.c_str(), verb, report.trimmed.value + 1, report.through.value, report.entries,
      human_bytes(static_cast<double>(report.bytes)).c_str(), quorum_word(report.quorum).c_str());
  if (log.archive) {
    std::printf("  with its archive, from position %" PRIu64 " on (%zu segments, %s)\n",
                log.archive->before().position.value + 1, log.archive->segments().size(),
                human_bytes(static_cast<double>(log.archive->bytes())).c_str());
  }
  if (!log.checkpoint) return;
  std::printf("  with its %s (%zu files, %s)\n", title_of(log.checkpoint->kind).c_str(),
              log.checkpoint->files.size(),
              human_bytes(static_cast<double>(log.checkpoint->bytes())).c_str());
}

}  // namespace

std::filesystem::path backup_list(const std::filesystem::path& backup) {
  return backup / "backup.json";
}

std::filesystem::path backup_file(const std::filesystem::path& backup, const std::string& log) {
  return backup / log / "backup";
}

std::filesystem::path backup_checkpoint(const std::filesystem::path& backup, const std::string& log,
                                        recipes::CheckpointKind kind) {
  return backup / log / word_of(kind);
}

std::string quorum_word(log::QuorumSystem quorum) {
  if (quorum.commit == log::QuorumSystem::kMajority) return "majority";
  return quorum.commit == log::QuorumSystem::kAll ? "all" : std::to_string(quorum.commit);
}

Position restored_after(const engine::CopiedLog& log) {
  const Position held = log.archive ? log.archive->before().position : log.report.trimmed;
  return std::max(held, Position{log.archive_mark().value_or(log::TimeMark{}).trimmed});
}

std::optional<recipes::CheckpointKind> needed_checkpoint(const engine::CopiedLog& log) {
  if (log.has_stream(recipes::rocks::kWalClient) &&
      log.report.trimmed > recipes::kBeforeAllCommands)
    return recipes::CheckpointKind::rocksdb;
  if (log.has_stream(kStoreClient) && restored_after(log) > recipes::kBeforeAllCommands)
    return recipes::CheckpointKind::snapshot;
  return std::nullopt;
}

bool continues(const engine::CopiedLog& log, const recipes::Listing& checkpoint) {
  Term term = log.term_at(checkpoint.position);
  if (checkpoint.kind == recipes::CheckpointKind::snapshot) {
    if (checkpoint.position < restored_after(log)) return false;
    if (term == Term{} && log.archive) term = log.archive->term_at(checkpoint.position);
  }
  return checkpoint.log == log.report.original && term != Term{} &&
         (checkpoint.term == Term{} || checkpoint.term == term);
}

Result<void> write_backup_list(const std::filesystem::path& backup,
                               const std::vector<BackedUpLog>& logs,
                               const std::vector<std::string>& stale) {
  Json whole{{"format", kBackupFormat},
             {"logs", Json::array()},
             {"cut", true},
             {"rocksdb", Json::array()}};
  for (const BackedUpLog& log : logs) {
    whole["logs"].push_back(row_of(log.name, log.report));
    if (log.from_archive) whole["from_archive"].push_back(log.name);
    if (log.checkpoint) whole[word_of(log.checkpoint->kind)].push_back(log.name);
    if (!log.archive) continue;
    whole["archives"][log.name] = log.archive->before().position.value;
  }
  if (!stale.empty()) whole["stale"] = stale;
  if (engine::may_exist(engine::record_path(backup))) whole["catalogue"] = true;
  return write_text(backup_list(backup), whole.dump(2) + "\n");
}

namespace {

struct BackupPart {
  Backup backup{};
  std::vector<LogTies> ties{};  // of each log
  bool made_as_a_cut = false;
};

Result<BackupPart> read_part(const std::filesystem::path& backup) {
  auto list = read_list(backup);
  if (!list) return tl::unexpected(list.error());
  Json archives = (*list)["archives"].is_object() ? (*list)["archives"] : Json::object();
  BackupPart part{.made_as_a_cut = (*list)["cut"] == true};
  Backup& found = part.backup;
  for (const Json& row : (*list)["logs"]) {
    const std::string name = row["log"];
    const std::string copy = backup_file(backup, name);
    const auto opened = engine::open_backup(copy);
    if (!opened && opened.error().code == Code::amnesia) {
      return fail(
          Code::damaged,
          formatted("{} is missing or incomplete, so this backup lacks log '{}': use another one",
                    copy, name));
    }
    if (!opened) return tl::unexpected(opened.error());
    const engine::CopiedLog& log = opened->log;
    // A tool that has rewritten the list may have sorted its keys.
    if (nlohmann::json(row_of(name, log.report)) != nlohmann::json(row)) {
      return of_another_backup(backup, backup_file(backup, name));
    }
    found.logs.push_back({name, log.report, log.tail.term, std::nullopt});
    found.logs.back().backup = backup;
    if (lists(*list, "stale", name)) {
      found.warnings.push_back(formatted(
          "this backup may lack entries of log '{}' that were committed before it was made", name));
    }
    if (lists(*list, "from_archive", name)) {
      found.warnings.push_back(
          formatted("log '{}' was copied from an archive alone. It lacks the entries after "
                    "position {}, which only the rings had: those of the last second, or more if "
                    "that archive was behind. It has no orphans",
                    name, log.report.through));
    }
    if (auto read = read_archive(backup, archives[name], log, found); !read)
      return tl::unexpected(read.error());
    part.ties.push_back(read_ties(name, log));
    for (const auto kind : recipes::kCheckpointKinds) {
      if (!lists(*list, word_of(kind).c_str(), name)) continue;
      auto listing = read_checkpoint(backup, name, log, kind);
      if (!listing) return tl::unexpected(listing.error());
      found.logs.back().checkpoint = std::move(*listing);
    }
    const auto lacking = found.logs.back().checkpoint ? std::nullopt : needed_checkpoint(log);
    if (lacking == recipes::CheckpointKind::snapshot) {
      found.warnings.push_back(
          "log '" + name +
          "' holds a store, whose snapshot this backup lacks. Make it again, with --snapshot");
    } else if (lacking) {
      found.warnings.push_back(
          "log '" + name +
          "' holds a RocksDB, whose files this backup lacks. Save the database "
          "from the directory of a replica, with `caisson rocksdb export`");
    }
  }
  if (lists(*list, "stale", "")) {
    found.warnings.emplace_back(
        "this backup may lack logs, rights and refusals, because its catalogue was behind");
  }
  if ((*list)["catalogue"] != true) return part;
  const auto record = engine::read_record(backup);
  if (!record) return tl::unexpected(record.error());
  found.catalogue = record->catalogue;
  if (found.catalogue.version != 0) return part;
  return fail(Code::damaged,
              engine::record_path(backup) +
                  " is missing, and with it the rights of the logs: use another backup");
}

// The result does not depend on the order of the parts, because every founding node needs the same.
Result<BackupPart> join_parts(const std::vector<BackupPart>& parts) {
  BackupPart joined;
  catalogue::Catalogue& newest = joined.backup.catalogue;
  std::vector<std::pair<const BackedUpLog*, const LogTies*>> copies;
  for (const BackupPart& part : parts) {
    if (part.backup.catalogue.version > newest.version) newest = part.backup.catalogue;
    std::ranges::copy(part.backup.warnings, std::back_inserter(joined.backup.warnings));
    for (size_t i = 0; i < part.ties.size(); ++i)
      copies.emplace_back(&part.backup.logs[i], &part.ties[i]);
  }
  // Of the copies of one log, the longest comes first.
  std::ranges::sort(copies, {}, [](const auto& copy) {
    const BackedUpLog& log = *copy.first;
    return std::tuple(log.report.original.log, ~log.term.value, ~log.report.through.value);
  });
  for (const auto& [log, ties] : copies) {
    const LogIdentity& identity = log->report.original;
    const catalogue::Log* const listed = newest.log(log->name);
    if (identity.cluster != copies.front().first->report.original.cluster ||
        (newest.version != 0 && (listed == nullptr || listed->id != identity.log))) {
      return fail(Code::wrong_cluster,
                  formatted("log '{}' in {} is of another cluster, or was removed before another "
                            "of these backups was made: use backups that were made together",
                            log->name, log->backup.string()));
    }
    if (std::ranges::count(joined.backup.logs, log->name, &BackedUpLog::name) != 0) continue;
    joined.backup.logs.push_back(*log);
    joined.ties.push_back(*ties);
  }
  return joined;
}

}  // namespace

void add_backup_parts(CLI::App* command, std::vector<std::string>& parts) {
  command
      ->add_option("--from", parts,
                   "the backup's directory; repeat it for backups that each have some of the logs")
      ->allow_extra_args(false)
      ->required();
}

std::string logs_lacking(const catalogue::Catalogue& catalogue,
                         const std::vector<std::string>& logs) {
  std::string lacking;
  for (const catalogue::Log& log : catalogue.logs) {
    if (log.phase == LogPhase::ready && !std::ranges::contains(logs, log.name))
      lacking += " " + log.name;
  }
  return lacking;
}

Result<Backup> read_backup(const std::vector<std::string>& parts) {
  std::vector<BackupPart> read;
  for (const std::string& directory : parts) {
    auto part = read_part(directory);
    if (!part) return tl::unexpected(part.error());
    read.push_back(std::move(*part));
  }
  auto whole = read.size() == 1 ? Result<BackupPart>(std::move(read.front())) : join_parts(read);
  if (!whole) return tl::unexpected(whole.error());
  Backup& found = whole->backup;
  judge_cut(whole->ties, whole->made_as_a_cut, found);
  const auto names = found.logs | std::views::transform(&BackedUpLog::name);
  if (const std::string lacking = logs_lacking(found.catalogue, {names.begin(), names.end()});
      !lacking.empty()) {
    found.warnings.push_back("this backup lacks the logs" + lacking +
                             ": copy them at a node that has them, and name that backup with "
                             "another --from");
  }
  return std::move(found);
}

void print_backup(const Backup& backup, const char* verb, bool json, const Json& more) {
  for (const std::string& warning : backup.warnings) {
    std::fprintf(stderr, "caisson: %s\n", warning.c_str());
  }
  if (!json) {
    for (const BackedUpLog& log : backup.logs) print_row(verb, log);
    if (backup.logs.size() > 1 && backup.cut == true) {
      std::printf("the logs are a consistent cut: no atomic commit is split\n");
    }
    return;
  }
  Json rows = Json::array();
  for (const BackedUpLog& log : backup.logs) rows.push_back(shown_row_of(log));
  Json whole{{"ok", true},
             {"logs", rows},
             {"cut", backup.cut ? Json(*backup.cut) : Json(nullptr)},
             {"warnings", backup.warnings}};
  whole.update(more);
  print_json(whole);
}

}  // namespace caisson::tools
