// SPDX-License-Identifier: BSD-3-Clause
#include "tools/backup/backup_making.hpp"

#include <algorithm>
#include <thread>

#include "base/text.hpp"
#include "core/config/config.hpp"
#include "core/engine/backup/engine_rescue.hpp"
#include "core/engine/catalogue/node_options.hpp"
#include "core/engine/fabrics/peer_regions.hpp"
#include "core/engine/files/engine_directory.hpp"
#include "core/engine/files/log_backend.hpp"
#include "recipes/checkpoint/checkpoint_copy.hpp"
#include "recipes/checkpoint/whereabouts.hpp"
#include "tools/backup/backup_archive.hpp"
#include "tools/backup/backup_cut.hpp"
#include "tools/backup/backup_directory.hpp"
#include "tools/shared/cluster.hpp"
#include "tools/shared/files.hpp"

namespace caisson::tools {

namespace {

// A replica writes its commit mark to its region within 5 ms.
constexpr auto kCommitMarksArrive = std::chrono::milliseconds(25);
constexpr int kBackupAttempts = 5;

// One log on its way into the backup.
struct CopyJob {
  std::string name;
  EngineOptions node;
  LogOptions log;
  std::vector<std::string> lost_sources;  // not empty: the log is copied from these instead
  std::string archive;                    // its directory; empty: none is copied
  std::string base_archive;               // in an earlier backup
  bool from_archive = false;
  std::string checkpoint_directory;
  recipes::CheckpointKind kind = recipes::CheckpointKind::rocksdb;
  std::optional<recipes::CheckpointCopy> checkpoint;
  std::optional<log::Superblock> start;  // of the region, before any log was copied
  std::unique_ptr<engine::BackupDraft> draft;
};

Result<log::Superblock> superblock_of(const EngineOptions& node, const LogOptions& log) {
  return engine::peer_superblock(node, log, engine::region_path(node.directory, log.name));
}

Result<std::vector<EngineOptions>> nodes_of(const BackupSource& source) {
  const auto alone = [](const EngineOptions& node) { return std::vector{node}; };
  if (!source.choice.configuration.empty())
    return engine::load_node(source.choice.configuration).map(alone);
  if (source.choice.directory.empty()) {
    return fail(Code::invalid, "name what to copy: --dir, or --config");
  }
  const auto cluster = load_cluster(source.choice.directory);
  if (!cluster) return tl::unexpected(cluster.error());
  if (source.replica != 0) {
    const auto replica = cluster->replica(id_of(source.replica));
    if (!replica) return tl::unexpected(replica.error());
    return engine::load_node(cluster->configuration((*replica)->id)).map(alone);
  }
  std::vector<EngineOptions> nodes;
  Error why{Code::not_found, "the cluster has no replica"};
  for (const ClusterReplica& replica : cluster->replicas) {
    auto node = config::load_config(cluster->configuration(replica.id));
    if (node && cluster->catalogue != nullptr)
      node = engine::options_under(*node, *cluster->catalogue);
    if (node) nodes.push_back(std::move(*node));
    if (!node) why = node.error();
  }
  if (nodes.empty()) return tl::unexpected(why);
  return nodes;
}

// The replica whose files show the highest committed position of the log. A replica that a recovery
// has given up may hold more entries, but they are of another history.
const EngineOptions& farthest(const std::vector<EngineOptions>& nodes, const LogOptions& log) {
  const EngineOptions* best = &nodes.front();
  std::pair<Term, Position> reached;
  for (const EngineOptions& node : nodes) {
    const auto superblock = superblock_of(node, log);
    if (!superblock) continue;
    const std::pair known{superblock->validated.term, superblock->committed};
    if (known <= reached) continue;
    best = &node;
    reached = known;
  }
  return *best;
}

// Of those that reach equally far, the one with the most entries.
const EngineOptions& with_longest_archive(const std::vector<EngineOptions>& nodes,
                                          const std::string& name) {
  return *std::ranges::max_element(
      nodes, {}, [&](const EngineOptions& node) -> std::tuple<Term, Position, uint64_t> {
        const auto log = std::ranges::find(node.logs, name, &LogOptions::name);
        if (log == node.logs.end()) return {};
        const auto found = archive::take_inventory(*archive::folder_at(log->archive), std::nullopt);
        if (!found || found->segments.empty()) return {};
        uint64_t entries = 0;
        for (const archive::Segment& each : found->segments)
          entries += each.end.position - each.before();
        return {found->segments.back().end.term, found->segments.back().end.position, entries};
      });
}

std::vector<LogOptions> logs_of(const std::vector<EngineOptions>& nodes) {
  std::vector<LogOptions> all;
  for (const EngineOptions& node : nodes) {
    for (const LogOptions& log : node.logs) {
      if (std::ranges::count(all, log.name, &LogOptions::name) == 0) all.push_back(log);
    }
  }
  return all;
}

Result<std::vector<CopyJob>> jobs_of(const BackupSource& source, const std::vector<LostLog>& lost) {
  std::vector<CopyJob> jobs;
  const auto nodes = nodes_of(source);
  // The configurations may be lost, too.
  if (!nodes && lost.empty()) return tl::unexpected(nodes.error());
  for (const LogOptions& log : nodes ? logs_of(*nodes) : std::vector<LogOptions>()) {
    CopyJob& job = jobs.emplace_back();
    job.name = log.name;
    job.from_archive = source.from_archive;
    job.node = job.from_archive ? with_longest_archive(*nodes, log.name) : farthest(*nodes, log);
    job.log = log;
    const auto own = std::ranges::find(job.node.logs, log.name, &LogOptions::name);
    if (!source.without_archive && own != job.node.logs.end())
      job.log.archive = job.archive = own->archive;
    if (!source.base.empty())
      job.base_archive = engine::archive_beside(backup_file(source.base, log.name));
  }
  for (const LostLog& log : lost) {
    const auto known = std::ranges::find(jobs, log.name, &CopyJob::name);
    CopyJob& job = known != jobs.end() ? *known : jobs.emplace_back();
    job.name = log.name;
    job.lost_sources = log.sources;
  }
  const std::string& only = source.choice.log;
  std::erase_if(jobs, [&](const CopyJob& job) { return !only.empty() && job.name != only; });
  if (jobs.empty()) return fail(Code::not_found, "there is no log '" + only + "'");
  return jobs;
}

Result<void> find_checkpoint(const BackupSource& source, const std::filesystem::path& to,
                             std::vector<CopyJob>& jobs) {
  std::vector<std::string> names;
  names.reserve(jobs.size());
  for (const CopyJob& job : jobs) names.push_back(job.name);
  auto named = checkpoint_directories(source.checkpoints, names);
  if (!named) return tl::unexpected(named.error());
  for (CopyJob& job : jobs) {
    job.checkpoint_directory = (*named)[job.name];
    for (const auto kind : recipes::kCheckpointKinds) {
      if (!job.checkpoint_directory.empty() || job.node.directory.empty()) break;
      const auto found = recipes::find_directory(kind, job.node, job.name);
      if (!found) return tl::unexpected(found.error());
      job.checkpoint_directory = *found;
      job.kind = kind;
    }
    if (job.checkpoint_directory.empty()) continue;
    if (const auto listing = recipes::read_listing(job.checkpoint_directory))
      job.kind = listing->kind;
    job.checkpoint.emplace(job.checkpoint_directory, backup_checkpoint(to, job.name, job.kind));
  }
  return {};
}

std::string name_the_directory(const CopyJob& job) {
  return formatted("Name the {} directory of a replica with --{} {}=DIR", title_of(job.kind),
                   word_of(job.kind), job.name);
}

Result<void> copy_checkpoints(std::vector<CopyJob>& jobs) {
  for (CopyJob& job : jobs) {
    const auto copied = job.checkpoint ? job.checkpoint->catch_up() : Result<void>{};
    if (copied) continue;
    if (copied.error().code != Code::not_found) return copied;
    return fail(Code::not_found, formatted("{0} holds no checkpoint of the {1} on log '{2}'. {3}. "
                                           "If the log holds no {1} any more, delete {4}",
                                           job.checkpoint_directory, title_of(job.kind), job.name,
                                           name_the_directory(job),
                                           recipes::note_path(job.kind, job.node, job.name)));
  }
  return {};
}

// again: the log was trimmed beyond the checkpoint while other logs were copied.
Result<void> expect_checkpoint_to_fit(CopyJob& job) {
  const engine::CopiedLog& log = job.draft->log();
  if (!job.checkpoint) {
    // The last copy of a log is saved in any case.
    const auto needed = needed_checkpoint(log);
    if (!needed || !job.lost_sources.empty()) return {};
    job.kind = *needed;
    return fail(Code::not_found, "log '" + job.name + "' holds a " + title_of(job.kind) +
                                     ", and its entries alone cannot restore that. " +
                                     name_the_directory(job));
  }
  const recipes::Listing& checkpoint = job.checkpoint->listing();
  const bool of_store = job.kind == recipes::CheckpointKind::snapshot;
  // A time mark among the copied entries may drop some that the copy still has.
  const Position first = std::max(restored_after(log), of_store ? Position{} : log.report.trimmed);
  if (checkpoint.position >= first && continues(log, checkpoint)) return {};
  const std::string what = "the checkpoint in " + job.checkpoint_directory;
  if (checkpoint.log == log.report.original && checkpoint.position < first) {
    if (of_store && job.archive.empty() && log.archive_mark())
      return fail(Code::again,
                  what + " needs entries that have left the ring. Include the archive");
    return fail(Code::again, what + " is older than the first entry of log '" + job.name +
                                 "'. Repeat the command, or copy another replica. " +
                                 name_the_directory(job) + ", if it has moved");
  }
  return fail(Code::wrong_cluster, what + " is not of this replica's log '" + job.name +
                                       "', or of another history of it. " +
                                       name_the_directory(job));
}

Result<void> find_archive(CopyJob& job) {
  if (job.archive.empty()) return {};
  auto found = archive_before(job.draft->log(), job.archive);
  if (found && *found) job.draft->set_archive(std::move(**found));
  if (found) return {};
  job.archive.clear();
  // The last copy of a log is saved in any case.
  return job.lost_sources.empty() ? Result<void>(tl::unexpected(found.error())) : Result<void>();
}

// All trim points and first commit marks are read before the pause, and all ends after it. A moment
// in between is then a consistent cut that every copy reaches, and that no copy has trimmed.
Result<void> copy_logs(std::vector<CopyJob>& jobs, const std::filesystem::path& to) {
  for (CopyJob& job : jobs) {
    job.draft.reset();
    const auto start = superblock_of(job.node, job.log);
    job.start = start && job.lost_sources.empty() && !job.from_archive ? std::optional(*start)
                                                                       : std::nullopt;
  }
  if (auto copied = copy_checkpoints(jobs); !copied) return copied;
  const bool on_disk = std::ranges::any_of(
      jobs, [](const CopyJob& job) { return job.node.persistence == PersistenceMode::disk; });
  std::this_thread::sleep_for(kCommitMarksArrive +
                              std::chrono::nanoseconds(on_disk ? 3 * engine::kDiskCursorNs : 0));
  for (CopyJob& job : jobs) {
    const std::string file = backup_file(to, job.name);
    auto draft =
        job.from_archive ? engine::BackupDraft::copy_archive_end(job.node, job.log, file)
        : !job.lost_sources.empty()
            ? engine::rescue_log(job.lost_sources, file)
            : engine::BackupDraft::copy(job.node, job.log, file, job.start ? &*job.start : nullptr);
    if (!draft) return tl::unexpected(draft.error());
    job.draft = std::move(*draft);
    if (auto found = find_archive(job); !found) return found;
    if (auto fits = expect_checkpoint_to_fit(job); !fits) return fits;
  }
  return {};
}

BackupCut cut_of(const std::vector<CopyJob>& jobs) {
  std::vector<LogTies> ties;
  std::vector<Position> settled;
  for (const CopyJob& job : jobs) {
    ties.push_back(read_ties(job.name, job.draft->log()));
    settled.push_back(job.start ? job.start->committed : ties.back().committed);
  }
  return cut_backup(ties, settled);
}

Result<std::vector<Position>> copy_to_a_cut(std::vector<CopyJob>& jobs,
                                            const std::filesystem::path& to) {
  // The first copy of a database may take longer than its ring lasts.
  if (auto copied = copy_checkpoints(jobs); !copied) return tl::unexpected(copied.error());
  for (int attempt = 1;; ++attempt) {
    const auto copied = copy_logs(jobs, to);
    const bool last = attempt == kBackupAttempts;
    if (!copied && (last || copied.error().code != Code::again))
      return tl::unexpected(copied.error());
    if (!copied) continue;
    BackupCut cut = cut_of(jobs);
    if (last || !cut.trimmed_too_far) return std::move(cut.ends);
  }
}

// The replica that has got farthest in a log may have missed a change of the catalogue.
Result<catalogue::Record> newest_catalogue(const BackupSource& source,
                                           const std::vector<CopyJob>& jobs) {
  catalogue::Record newest;
  if (source.choice.configuration.empty() && source.replica == 0) {
    const auto cluster = load_cluster(source.choice.directory);
    if (cluster && cluster->catalogue != nullptr) newest.catalogue = *cluster->catalogue;
  }
  for (const CopyJob& job : jobs) {
    if (job.node.directory.empty()) continue;
    const auto record = engine::read_record(job.node.directory);
    if (!record) return tl::unexpected(record.error());
    if (record->catalogue.version > newest.catalogue.version) newest.catalogue = record->catalogue;
  }
  return newest;
}

Result<void> finish_all(const BackupSource& source, std::vector<CopyJob>& jobs,
                        const std::vector<Position>& ends, const std::filesystem::path& to) {
  std::vector<BackedUpLog> logs;
  for (CopyJob& job : jobs) {
    // A checkpoint holds only committed entries, also if the region does not know that yet.
    const Position checkpoint = job.checkpoint ? job.checkpoint->listing().position : Position{};
    const auto report = job.draft->finish(std::max(ends[logs.size()], checkpoint));
    if (!report) return tl::unexpected(report.error());
    logs.push_back({job.name, *report, job.draft->log().tail.term, std::nullopt});
    logs.back().from_archive = job.from_archive;
    if (!job.archive.empty()) {
      auto copied =
          copy_archive(job.draft->log(), job.archive,
                       engine::archive_beside(backup_file(to, job.name)), job.base_archive);
      if (!copied) return tl::unexpected(copied.error());
      logs.back().archive = std::move(*copied);
    }
    if (!job.checkpoint) continue;
    const auto& archive = logs.back().archive;
    if (checkpoint < (archive ? archive->before().position : report->trimmed)) {
      return fail(Code::again,
                  "log '" + job.name +
                      "' was trimmed beyond its snapshot during the copy. Repeat the command");
    }
    if (auto finished = job.checkpoint->finish(report->original); !finished) return finished;
    logs.back().checkpoint = job.checkpoint->listing();
  }
  return newest_catalogue(source, jobs)
      .and_then([&](const catalogue::Record& record) {
        return record.catalogue.version != 0 ? engine::write_record(to, record) : Result<void>();
      })
      .and_then([&] { return write_backup_list(to, logs, source.stale); });
}

Result<void> expect_no_copies(const std::vector<CopyJob>& jobs, const std::filesystem::path& to) {
  std::vector<std::filesystem::path> parts{backup_list(to), engine::record_path(to)};
  for (const CopyJob& job : jobs) {
    const std::filesystem::path file = backup_file(to, job.name);
    parts.insert(parts.end(),
                 {file, engine::archive_beside(file), backup_checkpoint(to, job.name, job.kind)});
  }
  for (const std::filesystem::path& part : parts) {
    if (!engine::may_exist(part.string())) continue;
    return fail(Code::exists, part.string() + " exists: name another directory");
  }
  return {};
}

void remove_copies(const std::vector<CopyJob>& jobs, const std::filesystem::path& to) {
  std::error_code ignored;
  std::filesystem::remove(engine::record_path(to), ignored);
  for (const CopyJob& job : jobs) {
    std::filesystem::remove(backup_file(to, job.name), ignored);
    std::filesystem::remove_all(engine::archive_beside(backup_file(to, job.name)), ignored);
    std::filesystem::remove_all(backup_checkpoint(to, job.name, job.kind), ignored);
    std::filesystem::remove(to / job.name, ignored);  // if the directory is empty
  }
}

}  // namespace

void add_backup_source(CLI::App* command, BackupSource& source, const std::string& of_log) {
  add_directory(command, source.choice.directory)->required(false);
  command->add_option("--log", source.choice.log, of_log);
  command->add_option("--replica", source.replica, "the replica to copy")->check(CLI::Range(1, 63));
  command->add_option("--config", source.choice.configuration,
                      "instead of --dir: the configuration file of a node");
  command
      ->add_option("--rocksdb,--snapshot", source.checkpoints,
                   "the directory of the replica's RocksDB or store, if it has moved")
      ->type_name("[LOG=]DIR");
}

Result<std::map<std::string, std::string>> checkpoint_directories(
    const std::vector<std::string>& values, const std::vector<std::string>& logs) {
  std::map<std::string, std::string> directories;
  for (const std::string& value : values) {
    const size_t equals = value.find('=');
    const bool names_a_log =
        equals != std::string::npos && std::ranges::count(logs, value.substr(0, equals)) != 0;
    const bool misnames = !names_a_log && equals != std::string::npos &&
                          config::log_name_allowed(value.substr(0, equals));
    const std::string directory = names_a_log ? value.substr(equals + 1) : value;
    if (directory.empty() || misnames || (!names_a_log && logs.size() != 1)) {
      std::string known;
      for (const std::string& log : logs) known += " " + log;
      return fail(Code::invalid, "--rocksdb or --snapshot '" + value +
                                     "' names no log and its directory: write LOG=DIR. " +
                                     (logs.empty() ? "But no log here has a RocksDB or a store"
                                                   : "The logs are:" + known));
    }
    directories[names_a_log ? value.substr(0, equals) : logs.front()] =
        std::filesystem::absolute(directory).lexically_normal();
  }
  return directories;
}

std::vector<LostLog> lost_of(const BackupSource& source) {
  const LogChoice& choice = source.choice;
  if (!choice.given()) return {};
  if (choice.configuration.empty()) {
    const auto cluster = load_cluster(choice.directory);
    return cluster ? lost_logs(*cluster) : lost_logs(choice.directory);
  }
  const auto node = engine::load_node(choice.configuration);
  return node ? lost_logs(node->directory, &*node) : std::vector<LostLog>();
}

Result<BackupPlan> plan_backup(const BackupSource& source, const std::vector<LostLog>& lost) {
  const auto jobs = jobs_of(source, lost);
  auto record = jobs.and_then([&](const auto& all) { return newest_catalogue(source, all); });
  if (!record) return tl::unexpected(record.error());
  BackupPlan plan{{}, {}, std::move(record->catalogue)};
  for (const CopyJob& job : *jobs) {
    plan.logs.push_back(job.name);
    if (job.lost_sources.empty() && !job.from_archive) plan.copies.push_back({job.node, job.log});
  }
  return plan;
}

Result<void> make_backup(const BackupSource& source, const std::vector<LostLog>& lost,
                         const std::filesystem::path& to) {
  if (!source.base.empty() && !engine::may_exist(backup_list(source.base).string()))
    return fail(Code::not_found,
                "--base: '" + source.base + "' is no backup: name the directory of an earlier one");
  auto jobs = jobs_of(source, lost);
  if (!jobs) return tl::unexpected(jobs.error());
  if (auto found = find_checkpoint(source, to, *jobs); !found) return found;
  if (auto made = make_directories(to); !made) return made;
  const auto lock = FileLock::take(to / ".lock");
  if (!lock) return tl::unexpected(lock.error());
  if (auto vacant = expect_no_copies(*jobs, to); !vacant) return vacant;
  Result<void> done;
  for (size_t i = 0; done && i < jobs->size(); ++i) done = make_directories(to / (*jobs)[i].name);
  if (done) {
    done = copy_to_a_cut(*jobs, to).and_then(
        [&](const auto& ends) { return finish_all(source, *jobs, ends, to); });
  }
  if (!done) remove_copies(*jobs, to);
  return done;
}

}  // namespace caisson::tools
