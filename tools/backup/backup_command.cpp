// SPDX-License-Identifier: BSD-3-Clause
// `backup make` and `backup verify` (R43, R65).
#include <cstdio>

#include "base/shell_word.hpp"
#include "tools/backup/backup_directory.hpp"
#include "tools/backup/backup_lag.hpp"
#include "tools/backup/backup_making.hpp"
#include "tools/commands.hpp"

namespace caisson::tools {

namespace {

struct BackupMakeOptions {
  BackupSource source;
  std::string to;
  bool allow_stale = false;
  bool partial = false;
  double timeout_s = 30;
};

struct BackupVerifyOptions {
  std::vector<std::string> from;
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

Result<void> expect_all_logs(const BackupPlan& plan) {
  const std::string lacking = logs_lacking(plan.catalogue, plan.logs);
  if (lacking.empty()) return {};
  return fail(Code::not_found,
              "this node lacks the logs" + lacking +
                  ": back up a node that has all logs. Or add --partial, copy the other logs at "
                  "their nodes, and give restore each backup with --from");
}

// Returns the lags that the backup may have. A rescue saves the last copy of a log in any case.
Result<std::vector<Lag>> expect_whole_and_current(const BackupMakeOptions& options,
                                                  const std::vector<LostLog>& lost) {
  const bool any_age = options.allow_stale || !lost.empty();
  auto lags = await_current(options.source, lost, milliseconds_of(any_age ? 0 : options.timeout_s));
  if (!lags) return lags;
  if (!any_age && !lags->empty()) {
    const Error& first = lags->front().why;
    return fail(first.code, first.message + ". To copy it as it is, add --allow-stale");
  }
  if (options.partial || !options.source.choice.log.empty() || !lost.empty()) return lags;
  return plan_backup(options.source, lost).and_then(expect_all_logs).map([&] { return *lags; });
}

Exit run_backup_make(const BackupMakeOptions& options, bool json) {
  const std::vector<LostLog> lost = lost_of(options.source);
  const auto lags = expect_whole_and_current(options, lost);
  if (!lags) return report(lags.error(), json);
  BackupSource source = options.source;
  for (const Lag& lag : *lags) source.stale.push_back(lag.log);
  const auto backup =
      make_backup(source, lost, options.to).and_then([&] { return read_backup({options.to}); });
  if (!backup) return report(backup.error(), json);
  Json stale = Json::array();
  for (const Lag& lag : *lags) {
    std::fprintf(stderr, "caisson: %s\n", lag.why.message.c_str());
    if (!lag.log.empty()) stale.push_back(lag.log);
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
      "each log from the replica of the cluster that has got farthest. It fails unless the backup\n"
      "has every log, and all that was committed before the command began.\n",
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
  command->add_flag("--allow-stale", make->allow_stale,
                    "also copy a replica that is behind, or may be because no leader answers");
  command->add_flag("--partial", make->partial,
                    "copy the logs that this node has, although the cluster has more");
  add_timeout(command, make->timeout_s, "how long to wait until the replica has caught up");

  auto verify = std::make_shared<BackupVerifyOptions>();
  command =
      commands.add(*group, "verify", "read a whole backup, and say whether it is a consistent cut",
                   "  caisson backup verify --from B --strict\n\n"
                   "Exit code 0: sound. 3: damaged.\n",
                   verify, run_backup_verify);
  add_backup_parts(command, verify->from);
  command->add_flag(
      "--strict", verify->strict,
      "exit code 24 if the backup is stale, splits an atomic commit, or lacks a log, a RocksDB "
      "or an archive");
}

}  // namespace caisson::tools
