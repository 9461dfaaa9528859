// SPDX-License-Identifier: BSD-3-Clause
// `restore`: makes a new cluster of a backup, or one of its founding nodes (R43, R65).
#include <algorithm>
#include <charconv>
#include <cinttypes>
#include <cstdio>

#include "base/shell_word.hpp"
#include "base/text.hpp"
#include "core/config/config.hpp"
#include "core/engine/backup/engine_restore.hpp"
#include "core/engine/catalogue/node_options.hpp"
#include "core/engine/recovery/engine_recovery.hpp"
#include "core/replication/term_jump.hpp"
#include "recipes/checkpoint/checkpoint_copy.hpp"
#include "recipes/checkpoint/whereabouts.hpp"
#include "tools/backup/backup_directory.hpp"
#include "tools/backup/backup_making.hpp"
#include "tools/catalogue/catalogue_files.hpp"
#include "tools/commands.hpp"
#include "tools/shared/cluster.hpp"
#include "tools/shared/files.hpp"

namespace caisson::tools {

namespace {

struct RestoreOptions {
  std::vector<std::string> from;
  bool accept_loss = false;
  std::string directory;
  std::string configuration;
  unsigned replicas = 0;    // 0: three, or as many as a commit needs
  uint64_t ring_bytes = 0;  // 0: the least that holds every log, and is as large as its original
  std::string persistence;  // empty: the safest that is possible
  Token highest;
  std::vector<std::string> checkpoints;
};

// The restored node would not know of a log that its directory holds already.
Result<void> expect_no_logs(const std::string& directory) {
  for (const std::string& log :
       recipes::names_in(directory + "/logs").value_or(std::vector<std::string>())) {
    if (!engine::may_exist(engine::region_path(directory, log))) continue;
    return fail(Code::exists,
                formatted("{} holds log '{}' already: restore to a new directory, and name all "
                          "backups at once, each with --from",
                          directory, log));
  }
  return {};
}

// Backups that were made apart are no cut by themselves.
Result<void> expect_parts_to_fit(const RestoreOptions& options, const Backup& backup) {
  if (options.from.size() == 1 || backup.cut == true || options.accept_loss) return {};
  return fail(Code::held,
              "these backups may split an atomic commit, as caisson backup verify shows: make them "
              "again while no such commit is under way, or add --i-accept-loss");
}

// Makes the files of each node from one backup.
class Restorer {
 public:
  Restorer(const RestoreOptions& options, const Backup& backup,
           std::map<std::string, std::string> named)
      : options_(options), backup_(backup), named_(std::move(named)), term_(choose_term()) {}
  // Removes the copies of checkpoints, unless the restore is complete.
  ~Restorer() {
    std::error_code ignored;
    for (const std::string& copy : copies_) {
      std::filesystem::remove(copy + "/" + recipes::kListingName, ignored);
      std::filesystem::remove_all(copy + "/" + recipes::kFilesName, ignored);
      std::filesystem::remove(copy, ignored);  // if the directory is empty
    }
  }
  Restorer(const Restorer&) = delete;
  Restorer& operator=(const Restorer&) = delete;

  Term term() const { return term_; }  // every leader of the new cluster has a higher one
  Result<void> restore(const EngineOptions& file);
  void complete() {
    copies_.clear();
    // If the backup is read-only, the next restore goes by its clock.
    for (const std::string& part : options_.from)
      (void)write_text(term_file(part), formatted("{}\n", term_));
  }

 private:
  static std::filesystem::path term_file(const std::filesystem::path& backup) {
    return backup / "restored-term";
  }
  std::filesystem::path copy_of(const std::string& log) const {
    return backup_file(find(log)->backup, log);
  }
  Term choose_term() const;
  const BackedUpLog* find(const std::string& log) const;
  std::string checkpoint_of(const EngineOptions& node, const std::string& log) const;
  Result<void> expect_restorable(const EngineOptions& node) const;
  Result<void> restore_logs(const EngineOptions& node);
  Result<void> restore_checkpoint(const EngineOptions& node, const LogOptions& log);

  const RestoreOptions& options_;
  const Backup& backup_;
  const std::map<std::string, std::string> named_;  // directories that the operator has named
  const Term term_;
  std::vector<std::string> copies_;
};

Term Restorer::choose_term() const {
  Term known = engine::term_known_outside(options_.highest.term);
  for (const std::string& part : options_.from) {
    Term last_restore;
    const std::string noted = first_line(term_file(part));
    std::from_chars(noted.data(), noted.data() + noted.size(), last_restore.value);
    // The note may be damaged, but a term that was named may also have jumped many times since.
    if (last_restore.value < replication::kNamedTermMax.value / 2 * 3)
      known = std::max(known, last_restore);
  }
  for (const BackedUpLog& log : backup_.logs) known = std::max(known, log.term);
  return replication::jump_over(known);
}

const BackedUpLog* Restorer::find(const std::string& log) const {
  const auto found = std::ranges::find(backup_.logs, log, &BackedUpLog::name);
  return found != backup_.logs.end() ? &*found : nullptr;
}

std::string Restorer::checkpoint_of(const EngineOptions& node, const std::string& log) const {
  const auto named = named_.find(log);
  if (named == named_.end())
    return recipes::restored_directory(find(log)->checkpoint->kind, node, log);
  if (options_.directory.empty()) return named->second;
  return std::filesystem::path(named->second) / std::to_string(node.replica.value);
}

Result<void> Restorer::expect_restorable(const EngineOptions& node) const {
  const bool founds = std::ranges::any_of(
      node.peers, [&](const PeerOptions& peer) { return peer.id == node.replica && !peer.spare; });
  if (!founds) {
    return fail(Code::invalid,
                formatted("replica {} is a spare: create it with caisson node --config {} --create",
                          node.replica, shell_word(options_.configuration)));
  }
  if (node.logs.size() != backup_.logs.size()) {
    return fail(Code::invalid, formatted("the backup has {} logs, the configuration {}: list the "
                                         "same ones, and add others later (caisson log create)",
                                         backup_.logs.size(), node.logs.size()));
  }
  if (auto vacant = expect_no_logs(node.directory); !vacant) return vacant;
  for (const LogOptions& log : node.logs) {
    const BackedUpLog* const found = find(log.name);
    if (found == nullptr) return fail(Code::not_found, "the backup has no log '" + log.name + "'");
    auto may = engine::expect_restorable(node, log, found->report, copy_of(log.name));
    if (!may) return may;
    if (!named_.contains(log.name)) continue;
    const std::string directory = checkpoint_of(node, log.name);
    if (!recipes::names_in(directory).value_or(std::vector<std::string>()).empty()) {
      return fail(Code::exists, directory + " is not empty: name a new directory with --" +
                                    word_of(found->checkpoint->kind));
    }
  }
  return {};
}

Result<void> Restorer::restore_checkpoint(const EngineOptions& node, const LogOptions& log) {
  // The node has no region, so a RocksDB in its data directory is that of an earlier attempt.
  Result<void> done = recipes::remove_tree(
      recipes::restored_directory(recipes::CheckpointKind::rocksdb, node, log.name));
  if (!done || !find(log.name)->checkpoint) return done;
  const recipes::CheckpointKind kind = find(log.name)->checkpoint->kind;
  const std::string directory = checkpoint_of(node, log.name);
  // A store may have run there, and that snapshot may be newer than the backup.
  if (engine::may_exist(directory + "/" + recipes::kListingName))
    return fail(Code::exists, directory + " holds a snapshot: move it away");
  copies_.push_back(directory);
  recipes::CheckpointCopy copy(backup_checkpoint(find(log.name)->backup, log.name, kind),
                               directory);
  done = copy.catch_up();
  if (done) done = copy.finish({node.cluster, log.id});
  if (done) done = recipes::note_directory(kind, node, log.name, directory);
  if (done || done.error().code != Code::no_space) return done;
  return fail(Code::no_space,
              done.error().message + ", or name another place with --" + word_of(kind));
}

// The catalogue comes first, so that no node starts without its rights.
Result<void> Restorer::restore(const EngineOptions& file) {
  if (backup_.catalogue.version == 0)
    return expect_restorable(file).and_then([&] { return restore_logs(file); });
  const bool file_sizes = options_.directory.empty() || options_.ring_bytes != 0;
  const catalogue::Record record = restored_record(file, backup_, file_sizes);
  const EngineOptions node = engine::options_under(file, record.catalogue);
  if (engine::may_exist(engine::heartbeat_path(file.directory)))
    return fail(Code::exists,
                "a node has run in " + file.directory + ": restore to a new directory");
  if (auto may = expect_restorable(node); !may) return may;
  auto done = make_directories(file.directory)
                  .and_then([&] { return engine::write_record(file.directory, record); })
                  .and_then([&] { return restore_logs(node); });
  if (std::error_code ignored; !done)
    std::filesystem::remove(engine::record_path(file.directory), ignored);
  return done;
}

// The regions come last, so that no node starts without its state.
Result<void> Restorer::restore_logs(const EngineOptions& node) {
  for (const LogOptions& log : node.logs) {
    if (auto restored = restore_checkpoint(node, log); !restored) return restored;
  }
  for (size_t i = 0; i < node.logs.size(); ++i) {
    const LogOptions& log = node.logs[i];
    const auto restored = engine::restore_log(node, log, copy_of(log.name), term_);
    if (restored) continue;
    // Remove the logs that were restored before this one, so that the next attempt finds none.
    while (i-- > 0) (void)engine::undo_restore(node, node.logs[i]);
    return tl::unexpected(restored.error());
  }
  return {};
}

Result<ClusterShape> shape_for(const RestoreOptions& options, const Backup& backup) {
  ClusterShape shape;
  shape.directory = options.directory;
  shape.persistence = config::persistence_named(options.persistence).value_or(shape.persistence);
  shape.logs.clear();
  if (options.replicas != 0) shape.replicas = options.replicas;
  for (const BackedUpLog& log : backup.logs) {
    shape.logs.push_back(log.name);
    shape.archive = shape.archive || log.had_archives;
    shape.ring_bytes =
        std::max({shape.ring_bytes, log.report.ring_bytes, engine::ring_bytes_for(log.report)});
    shape.quorum_of[log.name] = quorum_word(log.report.quorum);
    const uint8_t commit = log.report.quorum.commit;
    if (commit == log::QuorumSystem::kAll || commit <= shape.replicas) continue;
    if (options.replicas != 0) {
      return fail(
          Code::invalid,
          formatted("log '{}' commits with {} copies: restore it with --replicas {} or more",
                    log.name, commit, commit));
    }
    shape.replicas = commit;
  }
  if (options.ring_bytes != 0) shape.ring_bytes = options.ring_bytes;
  return shape;
}

Result<void> restore_cluster(const RestoreOptions& options, const Backup& backup,
                             Restorer& restorer) {
  if (cluster_exists(options.directory)) {
    return fail(Code::exists, "'" + options.directory + "' holds a cluster: name a new directory");
  }
  auto shape = shape_for(options, backup);
  if (!shape) return tl::unexpected(shape.error());
  shape->make_regions = [&](const EngineOptions& node) { return restorer.restore(node); };
  return create_cluster(*shape).map(warn_unless_durable);
}

Exit run_restore(const RestoreOptions& asked, bool json) {
  RestoreOptions options = asked;
  if (options.directory.empty() == options.configuration.empty()) {
    return report_usage(
        "name the target: --dir for a new cluster, or --config for one of its nodes", json);
  }
  const auto backup = read_backup(options.from);
  if (!backup) return report(backup.error(), json);
  if (const auto fit = expect_parts_to_fit(options, *backup); !fit)
    return report(fit.error(), json);
  std::vector<std::string> with_checkpoint;
  for (const BackedUpLog& log : backup->logs) {
    if (log.checkpoint) with_checkpoint.push_back(log.name);
  }
  const auto named = checkpoint_directories(options.checkpoints, with_checkpoint);
  if (!named) return report(named.error(), json);
  if (!options.directory.empty() && options.persistence.empty())
    options.persistence = config::name(safest_persistence(options.directory));
  Restorer restorer(options, *backup, *named);
  const auto done =
      !options.directory.empty()
          ? restore_cluster(options, *backup, restorer)
          : config::load_config(options.configuration).and_then([&](const auto& node) {
              return restorer.restore(node);
            });
  if (!done) return report(done.error(), json);
  restorer.complete();
  Json more{{"term", restorer.term().value}};
  if (!options.directory.empty()) more["persistence"] = options.persistence;
  print_backup(*backup, "restored", json, more);
  if (!json)
    std::printf("new fencing tokens have terms above %" PRIu64 "\n", restorer.term().value);
  return Exit::ok;
}

}  // namespace

void add_restore(Commands& commands) {
  auto options = std::make_shared<RestoreOptions>();
  CLI::App* command = commands.add(
      commands.app, "restore", "make a new cluster that continues the logs of a backup",
      "  caisson restore --from B --dir D2                     a new local cluster\n"
      "  caisson restore --from B --dir D2 --ring-bytes 1GiB   with larger rings\n"
      "  caisson restore --from B --config node.toml           a founding node; run it on each\n"
      "  caisson restore --from A --from B --dir D2            the logs of two nodes together\n\n"
      "Entries, positions, streams and quorum system are those of the original. The cluster has a\n"
      "new identity, so that the two never mix. Every founding node needs the same backup.\n",
      options, run_restore);
  add_backup_parts(command, options->from);
  auto* dir = command->add_option("--dir", options->directory, "a new cluster's directory");
  auto* configuration = command
                            ->add_option("--config", options->configuration,
                                         "the configuration file of one founding node")
                            ->excludes(dir);
  command
      ->add_option("--replicas", options->replicas,
                   "with --dir: the number of replicas; 3, or as many as a commit needs")
      ->check(CLI::Range(1, 7));
  add_bytes(command, "--ring-bytes", options->ring_bytes,
            "with --dir: of each log, a power of two; else one that fits")
      ->excludes(configuration);
  command->add_option("--persistence", options->persistence, "with --dir: as for cluster start")
      ->check(CLI::IsMember({"emulated", "real", "disk"}))
      ->excludes(configuration);
  add_highest_token(command, options->highest);
  command->add_flag("--i-accept-loss", options->accept_loss,
                    "join several backups although they may split an atomic commit");
  command
      ->add_option(
          "--rocksdb,--snapshot", options->checkpoints,
          "the directory of the replica's RocksDB or store; with --dir, replica N gets DIR/N")
      ->type_name("[LOG=]DIR");
}

}  // namespace caisson::tools
