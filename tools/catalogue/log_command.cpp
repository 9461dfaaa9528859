// SPDX-License-Identifier: BSD-3-Clause
// `log create`, `list`, `set`, `resize`, `remove` and `restore` (R52).
#include "base/clock.hpp"
#include "base/text.hpp"
#include "core/config/duration.hpp"
#include "core/config/size.hpp"
#include "tools/catalogue/catalogue_client.hpp"
#include "tools/commands.hpp"
#include "tools/shared/cluster_plan.hpp"

namespace caisson::tools {

namespace {

using LogRequest = catalogue::Request::Kind;

struct LogChange : CatalogueChange {
  std::string quorum = "majority";
  std::vector<unsigned> nodes;
};

Exit run_log_create(const LogChange& options, bool json) {
  if (const std::string bad = quorum_mistake(options.quorum, config::kVotersMax); !bad.empty())
    return report_usage(bad, json);
  LogChange change = options;
  LogSettings& settings = change.request.settings;
  if (options.quorum != "majority")
    settings.quorum = options.quorum == "all" ? Quorums::all : Quorums::flexible;
  if (settings.quorum == Quorums::flexible)
    settings.commit_quorum = static_cast<uint32_t>(std::stoul(options.quorum));
  for (const unsigned id : options.nodes) settings.nodes.add(id_of(id));
  settings.retention_bytes = options.request.retention.bytes.value_or(0);
  settings.retention_age_ms = options.request.retention.age_ms.value_or(0);
  return run_change(change, formatted("log {} takes appends", options.request.log), json);
}

Exit run_log_set(const LogChange& options, bool json) {
  if (!options.request.retention.bytes && !options.request.retention.age_ms)
    return report_usage("say what to set: --retention-bytes, or --retention-age", json);
  return run_change(options, formatted("log {} has its new retention", options.request.log), json);
}

Exit run_log_resize(const LogChange& options, bool json) {
  return run_change(options,
                    formatted("log {} has a ring of {}", options.request.log,
                              config::bytes_text(options.request.settings.ring_bytes)),
                    json);
}

Exit run_log_remove(const LogChange& options, bool json) {
  const std::string& log = options.request.log;
  return run_change(
      options,
      options.request.forced
          ? formatted("{}log {} is deleted",
                      options.request.kind == LogRequest::purge_log ? "the removed " : "", log)
          : formatted(
                "log {} is removed. For a day, this brings it back: caisson log restore {} {}", log,
                log, options.choice.option()),
      json);
}

Exit run_log_restore(const LogChange& options, bool json) {
  return run_change(options, formatted("log {} is back", options.request.log), json);
}

Json listed_object(const catalogue::Catalogue& known, const catalogue::Log& log) {
  const auto if_set = [](uint64_t value) { return value != 0 ? Json(value) : Json(); };
  const bool removed = log.phase == LogPhase::removed;
  return {{"name", log.name},
          {"id", log.id},
          {"phase", catalogue::name_of(log.phase)},
          {"ring_bytes", log.settings.ring_bytes},
          {"next_ring_bytes", if_set(log.next_ring_bytes)},
          {"quorum", quorum_text(log.settings)},
          {"retention_bytes", if_set(log.settings.retention_bytes)},
          {"retention_age_ms", if_set(log.settings.retention_age_ms)},
          {"archive", log.settings.archive.value_or(false)},
          {"nodes", replicas_json(known.hosts_of(log))},
          {"awaited", replicas_json(log.awaited)},
          {"kept_until_s", if_set(removed ? log.removed_at_s + catalogue::kKeptSeconds : 0)}};
}

std::string phase_text(const catalogue::Log& log) {
  std::string text(catalogue::name_of(log.phase));
  if (log.phase == LogPhase::removed) {
    const int64_t left_s = static_cast<int64_t>(log.removed_at_s + catalogue::kKeptSeconds) -
                           wall_clock_ns() / 1'000'000'000;
    return text + formatted(", kept for {} more hours", std::max<int64_t>(left_s, 0) / 3600);
  }
  if (log.next_ring_bytes != 0) text += ", grows to " + config::bytes_text(log.next_ring_bytes);
  return log.awaited.empty() ? text : text + ", awaits " + catalogue::text_of(log.awaited);
}

void print_listed(const catalogue::Catalogue& known) {
  size_t width = 3;
  for (const catalogue::Log& log : known.logs) width = std::max(width, log.name.size());
  const auto row = [&](const std::string& log, const auto&... rest) {
    print_text(
        formatted("{:{}}  {:>7}  {:8}  {:8}  {:7}  {:14}  {:11}  {}\n", log, width, rest...));
  };
  row("log", "id", "ring", "quorum", "archive", "retention", "nodes", "phase");
  for (const catalogue::Log& log : known.logs) {
    const LogSettings& its = log.settings;
    std::string kept = its.retention_bytes != 0 ? config::bytes_text(its.retention_bytes) : "";
    if (its.retention_age_ms != 0)
      kept += (kept.empty() ? "" : ", ") + config::duration_text(its.retention_age_ms);
    row(log.name, log.id, config::bytes_text(its.ring_bytes), quorum_text(its),
        its.archive.value_or(false) ? "yes" : "no", kept.empty() ? "none" : kept,
        its.nodes.empty() ? "all" : replicas_json(its.nodes).dump(), phase_text(log));
  }
}

Exit run_log_list(const LogChoice& choice, bool json) {
  const auto known =
      chosen_cluster(choice).and_then([](const Cluster& it) { return catalogue_of(it); });
  if (!known) return report(known.error(), json);
  Json logs = Json::array(), nodes = Json::array();
  for (const catalogue::Log& log : known->logs) logs.push_back(listed_object(*known, log));
  for (const catalogue::Node& node : known->nodes)
    nodes.push_back({{"id", node.id.value}, {"part", catalogue::name_of(node.part)}});
  json ? print_json({{"ok", true}, {"version", known->version}, {"logs", logs}, {"nodes", nodes}})
       : print_listed(*known);
  return Exit::ok;
}

// 0 is refused, because it reads as "keep nothing".
void add_limit(CLI::App* command, const std::string& name, std::optional<uint64_t>& limit,
               std::optional<uint64_t> (*parse)(std::string_view), const std::string& help) {
  const auto take = [&limit, name, parse, help](const std::string& text) {
    limit = parse(text).value_or(0);
    if (limit == 0 && text != "none")
      throw CLI::ValidationError(name, formatted("'{}' is no limit: write {}", text, help));
  };
  command->add_option_function<std::string>(name, take, help);
}

void add_retention(CLI::App* command, RetentionChange& retention) {
  add_limit(command, "--retention-bytes", retention.bytes, config::size_bytes_of,
            "a size to keep, such as 500GB, or none");
  add_limit(command, "--retention-age", retention.age_ms, config::duration_ms_of,
            "an age with s, m (minutes), h, d, w or y, such as 7d, or none");
}

}  // namespace

void add_log_changes(Commands& commands, CLI::App& group) {
  constexpr char kReopenHelp[] =
      "also if an application that embeds a replica has to open the log again";
  std::shared_ptr<LogChange> options;
  const auto add = [&](LogRequest kind, const char* name, const char* what, const char* examples,
                       Exit (*run)(const LogChange&, bool)) {
    options = std::make_shared<LogChange>();
    options->request.kind = kind;
    CLI::App* const command = commands.add(group, name, what, examples, options, run);
    command->add_option("name", options->request.log, "of the log")->required();
    add_change_options(command, *options);
    return command;
  };
  CLI::App* command = add(LogRequest::create_log, "create", "add a log to the running cluster",
                          "  caisson log create --config client.toml orders\n"
                          "  caisson log create --dir D locks --ring-bytes 16MiB --nodes 1,2,3\n",
                          run_log_create);
  LogSettings& settings = options->request.settings;
  add_bytes(command, "--ring-bytes", settings.ring_bytes, "a power of two (64MiB)");
  command->add_option("--quorum", options->quorum, kQuorumHelp)->capture_default_str();
  add_retention(command, options->request.retention);
  command->add_flag_function(
      "--archive,!--no-archive", [&settings](int64_t count) { settings.archive = count > 0; },
      "as the cluster's first log, unless it is given");
  command->add_option("--nodes", options->nodes, "the replicas that have it, with commas; else all")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::Range(1, 63));

  const auto list = std::make_shared<LogChoice>();
  add_cluster_choice(commands.add(group, "list", "print the logs and their settings",
                                  "  caisson log list --config client.toml\n", list, run_log_list),
                     *list);

  command = add(LogRequest::set_retention, "set", "change the retention of a log",
                "  caisson log set --config client.toml orders --retention-age 7d --i-accept-loss\n"
                "  caisson log set --config client.toml orders --retention-age none\n",
                run_log_set);
  add_retention(command, options->request.retention);
  command->add_flag("--i-accept-loss", options->request.retention.accept_loss,
                    "a lower limit may drop entries");
  command->add_flag("--reopen", options->request.retention.reopen, kReopenHelp);

  command = add(LogRequest::resize_log, "resize", "enlarge the ring of a log",
                "  caisson log resize --config client.toml orders --ring-bytes 512MiB\n\n"
                "Appends wait for a moment. If you interrupt the command, the change goes on.\n",
                run_log_resize);
  add_bytes(command, "--ring-bytes", options->request.settings.ring_bytes, "a power of two")
      ->required();
  command->add_flag("--reopen", options->request.forced, kReopenHelp);

  command = add(LogRequest::remove_log, "remove", "remove a log; its files are kept for a day",
                "  caisson log remove --config client.toml orders\n", run_log_remove);
  command->add_flag("--i-accept-loss", options->request.forced, "delete its files at once");

  add(LogRequest::restore_log, "restore", "bring back a removed log",
      "  caisson log restore --config client.toml orders\n"
      "  caisson log restore --config client.toml orders.1001    the one with this id\n",
      run_log_restore);

  add(LogRequest::purge_log, "purge", "delete the files of a removed log before its day is over",
      "  caisson log purge --config client.toml orders\n", run_log_remove);
  options->request.forced = true;
}

}  // namespace caisson::tools
