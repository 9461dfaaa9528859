// SPDX-License-Identifier: BSD-3-Clause
// `backup make` and `backup verify` (R43, R65).
#include <cstdio>

#include "base/shell_word.hpp"
#include "base/text.hpp"
#include "core/replication/term_jump.hpp"
#include "tools/backup/backup_directory.hpp"
#include "tools/backup/backup_making.hpp"
#include "tools/commands.hpp"
#include "tools/shared/status.hpp"

namespace caisson::tools {

namespace {

struct BackupMakeOptions {
  BackupSource source;
  std::string to;
};

struct BackupVerifyOptions {
  std::string from;
  bool strict = false;
};

// The logs continue in a new cluster, because the files of the old one do not come back.
void print_way_on(const BackupMakeOptions& options, const std::vector<LostLog>& lost) {
  const std::string home = options.to + "-restored";
  std::printf(
      "saved from the memory of running processes, because the files were deleted. Continue the "
      "logs in a new cluster:\n"
      "    caisson restore --from %s --dir %s\n"
      "    caisson cluster start --dir %s\n"
      "then end the processes that hold the old logs:\n"
      "    kill %s\n",
      shell_word(options.to).c_str(), shell_word(home).c_str(), shell_word(home).c_str(),
      process_list(lost).c_str());
}

std::vector<ReplicaReport> ask_nodes(const LogChoice& choice) {
  constexpr uint64_t kAnswerWithinMs = 1'000;
  const auto cluster = chosen_cluster(choice);
  return cluster ? ask_cluster_once(*cluster, kAnswerWithinMs) : std::vector<ReplicaReport>();
}

// `before` has the answers of the nodes from before the copy. Empty: no leader had more.
std::string why_stale(const BackedUpLog& log, const std::vector<ReplicaReport>& before) {
  for (const ReplicaReport& report : before) {
    const LogStatus* const status = report.log(log.name);
    if (status == nullptr || !status->leads || log.from_archive) continue;
    const bool given_up = status->promised.value >= log.term.value + replication::kTermJump / 2;
    if (!given_up && status->marks.committed <= log.report.through) continue;
    return formatted(
        "log '{}': the copied replica {}. The backup ends at position {}, and the leader "
        "had committed {} before: back up replica {} instead",
        log.name, given_up ? "was given up" : "is behind", log.report.through,
        status->marks.committed, report.id);
  }
  return "";
}

Exit run_backup_make(const BackupMakeOptions& options, bool json) {
  const std::vector<LostLog> lost = lost_of(options.source);
  const std::vector<ReplicaReport> before = ask_nodes(options.source.choice);
  const auto backup = make_backup(options.source, lost, options.to).and_then([&] {
    return read_backup(options.to);
  });
  if (!backup) return report(backup.error(), json);
  Json stale = Json::array();
  for (const BackedUpLog& log : backup->logs) {
    const std::string why = why_stale(log, before);
    if (why.empty()) continue;
    std::fprintf(stderr, "caisson: %s\n", why.c_str());
    stale.push_back(log.name);
  }
  print_backup(*backup, "copied", json, {{"stale", stale}});
  if (!json && !lost.empty()) print_way_on(options, lost);
  return Exit::ok;
}

Exit run_backup_verify(const BackupVerifyOptions& options, bool json) {
  const auto backup = read_backup(options.from);
  if (!backup) return report(backup.error(), json);
  print_backup(*backup, "sound,", json);
  return options.strict && !backup->warnings.empty() ? Exit::missed : Exit::ok;
}

}  // namespace

void add_backup(Commands& commands) {
  CLI::App* group = commands.app.add_subcommand("backup", "copy logs while their replicas run");
  group->require_subcommand(1);
  auto make = std::make_shared<BackupMakeOptions>();
  CLI::App* command = commands.add(
      *group, "make",
      "copy a replica's logs up to a consistent cut, with their stores and RocksDBs",
      "  caisson backup make --dir D --to B\n"
      "  caisson backup make --dir D --to TUESDAY --base MONDAY\n"
      "  caisson backup make --config node.toml --log main --to B\n\n"
      "Run it on the replica's machine. The replica may run meanwhile. Without --replica it "
      "copies\n"
      "each log from the replica of the cluster that has got farthest.\n",
      make, run_backup_make);
  add_backup_source(command, make->source, "only this one; else every log");
  command->add_option("--to", make->to, "a new directory")->required();
  CLI::Option* const base =
      command->add_option("--base", make->source.base,
                          "an earlier backup on the same file system; its segments are linked, and "
                          "only new ones are copied");
  command
      ->add_flag("--without-archive", make->source.without_archive,
                 "copy only the entries in the ring")
      ->excludes(base);

  command
      ->add_flag("--from-archive", make->source.from_archive,
                 "the regions are lost or damaged: copy what the archive holds")
      ->excludes("--without-archive");

  auto verify = std::make_shared<BackupVerifyOptions>();
  command =
      commands.add(*group, "verify", "read a whole backup, and say whether it is a consistent cut",
                   "  caisson backup verify --from B --strict\n\n"
                   "Exit code 0: sound. 3: damaged.\n",
                   verify, run_backup_verify);
  command->add_option("--from", verify->from, "the backup's directory")->required();
  command->add_flag(
      "--strict", verify->strict,
      "exit code 24 if the backup splits an atomic commit, or lacks a RocksDB or an archive");
}

}  // namespace caisson::tools
