// SPDX-License-Identifier: BSD-3-Clause
// `rocksdb export`: makes an ordinary RocksDB of a replica, of its directory, or of a backup.
#include <cinttypes>
#include <cstdio>

#include "core/engine/files/engine_directory.hpp"
#include "recipes/checkpoint/checkpoint_copy.hpp"
#include "recipes/rocksdb/checkpoint_store.hpp"
#include "tools/backup/backup_directory.hpp"
#include "tools/backup/backup_making.hpp"
#include "tools/commands.hpp"
#include "tools/shared/files.hpp"

namespace caisson::tools {

namespace {

namespace rocks = recipes::rocks;

struct RocksExportOptions {
  BackupSource source;
  std::string from;
  std::string to;
};

// A private copy of a checkpoint, and the entries that follow it, if there are any.
struct ExportDraft {
  std::filesystem::path checkpoint;
  std::optional<engine::OpenBackup> entries;
};

Result<void> copy_checkpoint(const std::string& from, const std::string& to) {
  recipes::CheckpointCopy copy(from, to);
  if (const auto listing = recipes::read_listing(from);
      listing && listing->kind != recipes::CheckpointKind::rocksdb)
    return fail(Code::invalid, from + " holds the snapshot of a store: correct --from");
  return copy.catch_up().and_then([&] { return copy.finish(copy.listing().log); });
}

// Without a name, the one log of the backup that holds a RocksDB.
Result<ExportDraft> draft_of_backup(const std::filesystem::path& backup, const std::string& name) {
  const auto found = read_backup({backup.string()});
  if (!found) return tl::unexpected(found.error());
  std::vector<ExportDraft> drafts;
  for (const BackedUpLog& log : found->logs) {
    if (!name.empty() && log.name != name) continue;
    auto entries = engine::open_backup(backup_file(backup, log.name));
    if (!entries) return tl::unexpected(entries.error());
    constexpr auto kKind = recipes::CheckpointKind::rocksdb;
    if (log.checkpoint && log.checkpoint->kind != kKind) continue;
    if (!log.checkpoint && needed_checkpoint(entries->log) == kKind) {
      return fail(Code::not_found, "the backup lacks the files of the RocksDB on log '" + log.name +
                                       "': name the directory of a replica with --from");
    }
    if (!log.checkpoint && !entries->log.has_stream(rocks::kWalClient)) continue;
    drafts.push_back(
        {log.checkpoint ? backup_checkpoint(backup, log.name, kKind) : "", std::move(*entries)});
  }
  if (drafts.size() == 1) return std::move(drafts.front());
  if (drafts.empty())
    return fail(Code::not_found, "no such log holds a RocksDB: check --log, and what to export");
  return fail(Code::invalid, "several logs hold a RocksDB: name one with --log");
}

Result<ExportDraft> draft_of(const RocksExportOptions& options, const std::filesystem::path& work) {
  const std::filesystem::path own = work / "checkpoint";
  if (engine::file_exists(options.from + "/" + recipes::kListingName) && !options.from.empty()) {
    return copy_checkpoint(options.from, own).map([&] { return ExportDraft{own, std::nullopt}; });
  }
  const bool of_replica = options.from.empty();
  if (of_replica) {
    const auto made = make_backup(options.source, lost_of(options.source), work / "backup");
    if (!made) return tl::unexpected(made.error());
  } else if (!engine::may_exist(backup_list(options.from))) {
    return fail(Code::not_found,
                options.from +
                    " is neither a backup nor the RocksDB directory of a replica: correct --from");
  }
  auto draft = draft_of_backup(of_replica ? work / "backup" : std::filesystem::path(options.from),
                               options.source.choice.log);
  if (!draft || (of_replica && !draft->checkpoint.empty())) return draft;
  if (const std::string theirs = std::exchange(draft->checkpoint, own); !theirs.empty()) {
    if (auto copied = copy_checkpoint(theirs, own); !copied) return tl::unexpected(copied.error());
  }
  return draft;
}

Result<recipes::Listing> apply_entries(const ExportDraft& draft) {
  if (!draft.entries) return recipes::read_listing(draft.checkpoint);
  const engine::CopiedLog& log = draft.entries->log;
  const auto store = rocks::CheckpointStore::open(draft.checkpoint, log.report.original);
  if (!store) return tl::unexpected(store.error());
  Result<void> done;
  log.for_each([&](const log::EntryHeader& header, std::span<const std::byte> payload) {
    if (done && static_cast<log::Kind>(header.kind) == log::Kind::data)
      done = (*store)->apply(engine::entry_of(header, payload));
  });
  if (done) done = (*store)->save({log.tail.term, log.tail.position});
  return done.map([&] { return *(*store)->checkpoint(); });
}

// CURRENT comes last, so RocksDB never opens a part of the database.
Result<void> give_names(const std::string& checkpoint, recipes::Listing& listing,
                        const std::string& to) {
  if (!listing.has("CURRENT")) {
    return fail(Code::not_found,
                "this replica holds no database: none was created, or its import is unfinished");
  }
  std::erase_if(listing.files,
                [](const auto& file) { return file.second.name == rocks::kImportMarkName; });
  for (const bool current : {false, true}) {
    for (const auto& [id, file] : listing.files) {
      if ((file.name == "CURRENT") != current) continue;
      auto moved = recipes::rename_file(recipes::stored_path(checkpoint, id), to + "/" + file.name);
      if (!moved) return moved;
    }
    if (auto synced = recipes::sync_directory(to); !synced) return synced;
  }
  return {};
}

Result<recipes::Listing> export_database(const RocksExportOptions& options) {
  const std::filesystem::path work = std::filesystem::path(options.to) / "unfinished";
  if (auto made = make_directories(options.to); !made) return tl::unexpected(made.error());
  const auto names = recipes::names_in(options.to);
  if (!names) return tl::unexpected(names.error());
  std::error_code ignored;
  if (!names->empty() || !std::filesystem::create_directory(work, ignored)) {
    return fail(Code::exists,
                options.to + " is not empty, or cannot be written: name a new directory");
  }
  auto exported = draft_of(options, work).and_then([&](const ExportDraft& draft) {
    return apply_entries(draft).and_then([&](recipes::Listing listing) {
      return give_names(draft.checkpoint, listing, options.to).map([&] { return listing; });
    });
  });
  std::filesystem::remove_all(work, ignored);
  return exported;
}

Exit run_rocksdb_export(const RocksExportOptions& options, bool json) {
  if (options.from.empty() != options.source.choice.given()) {
    return report_usage("name what to export: one of --dir, --config and --from", json);
  }
  const auto listing = export_database(options);
  if (!listing) return report(listing.error(), json);
  if (json) {
    print_json({{"ok", true},
                {"position", listing->position.value},
                {"files", listing->files.size()},
                {"bytes", listing->bytes()}});
  } else {
    std::printf("exported the database as of position %" PRIu64 " to %s (%zu files, %s)\n",
                listing->position.value, options.to.c_str(), listing->files.size(),
                human_bytes(static_cast<double>(listing->bytes())).c_str());
  }
  return Exit::ok;
}

}  // namespace

void add_rocksdb(Commands& commands) {
  CLI::App* group = commands.app.add_subcommand("rocksdb", "the RocksDB on a log");
  group->require_subcommand(1);
  auto options = std::make_shared<RocksExportOptions>();
  CLI::App* command = commands.add(
      *group, "export", "write the database as an ordinary RocksDB, which ldb opens",
      "  caisson rocksdb export --config node.toml --to OUT      a replica, running or not\n"
      "  caisson rocksdb export --from B --to OUT                a backup\n"
      "  caisson rocksdb export --from /var/lib/orders --to OUT  a replica that has lost its log\n"
      "  ldb --db=OUT scan\n\n"
      "A replica's directory alone may lack the writes of its last 100 ms.\n",
      options, run_rocksdb_export);
  add_backup_source(command, options->source, "needed if several logs hold a RocksDB");
  command->add_option("--from", options->from,
                      "instead: a backup, or a replica's RocksDB directory");
  command->add_option("--to", options->to, "a new directory")->required();
}

}  // namespace caisson::tools
