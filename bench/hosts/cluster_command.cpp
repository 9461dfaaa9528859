// SPDX-License-Identifier: BSD-3-Clause
#include <bit>
#include <cstdlib>
#include <filesystem>

#include "base/text.hpp"
#include "bench/agents/roles.hpp"
#include "bench/bench_command.hpp"
#include "bench/hosts/cluster_leader.hpp"
#include "bench/hosts/cluster_run.hpp"
#include "bench/hosts/host_cluster.hpp"
#include "bench/hosts/hosts_option.hpp"
#include "bench/verbs/bare_loop.hpp"
#include "tools/shared/bench_program.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/options.hpp"

namespace caisson::bench {

namespace {

struct ClusterOptions {
  ClusterRunOptions run;
  HostsChoice choice;
  std::vector<std::string> sizes{"64", "4KiB", "64KiB"};
  std::string out;
  std::string html;
};

Result<ClusterRunOptions> complete(const ClusterOptions& given) {
  ClusterRunOptions run = given.run;
  auto hosts = chosen_hosts(given.choice);
  if (!hosts) return tl::unexpected(hosts.error());
  run.hosts = std::move(*hosts);
  if (run.lose_percent > 0 && run.hosts.fabric != FabricKind::dpdk) {
    return fail(Code::invalid,
                "--lose drops frames, which only fabric = \"dpdk\" has: leave it out");
  }
  if (run.poller != "inline" && run.hosts.fabric == FabricKind::dpdk)
    return fail(Code::invalid,
                "--poller: the bare loop of DPDK needs the inline one: leave it out");
  if (run.failovers != 0 &&
      (run.replicas.empty() ? run.hosts.hosts.size() : std::ranges::min(run.replicas)) < 3)
    return fail(Code::invalid,
                "--failover needs three replicas at least: name more hosts, or raise --replicas");
  if (!std::has_single_bit(run.ring_bytes))
    return fail(Code::invalid, "--ring-bytes is no power of two: use 64MiB, for example");
  if (std::ranges::min(run.batches) > std::ranges::max(run.inflight))
    return fail(
        Code::invalid,
        "no --batch fits into an --inflight, so there is nothing to measure: raise --inflight");
  run.logs = given.choice.logs;
  std::erase(run.offered, 0);
  std::ranges::sort(run.offered);
  run.sizes.clear();
  for (const std::string& text : given.sizes) {
    const auto bytes = tools::parse_bytes(text);
    if (!bytes) return fail(Code::invalid, "--size: " + bytes.error().message);
    if (*bytes == 0 || *bytes > run.ring_bytes / 16) {
      return fail(Code::too_large, "--size " + text +
                                       " is not from 1 to a sixteenth of the ring (" +
                                       std::to_string(run.ring_bytes / 16) + ")");
    }
    for (const uint32_t batch : run.batches) {
      if ((*bytes + 128) * batch <= transport::verbs::kBareBytes) continue;
      return fail(Code::too_large, "--batch " + std::to_string(batch) + " of " + text +
                                       " is more than " +
                                       std::to_string(transport::verbs::kBareBytes) + " bytes");
    }
    run.sizes.push_back(*bytes);
  }
  for (const uint32_t replicas : run.replicas) {
    if (replicas <= run.hosts.hosts.size()) continue;
    return fail(Code::invalid,
                "--replicas " + std::to_string(replicas) + ": " +
                    (given.choice.hosts.empty() ? "the Slurm job" : given.choice.hosts) +
                    " names " + std::to_string(run.hosts.hosts.size()) + " hosts");
  }
  for (const std::string& durability : run.durabilities) {
    if (const auto known = tools::parse_durability(durability); !known) {
      return fail(Code::invalid, "--durability: " + known.error().message);
    }
  }
  run.out = std::filesystem::absolute(given.out.empty() ? samples_directory("") / "cluster"
                                                        : std::filesystem::path(given.out));
  if (const auto made = tools::make_directories(run.out); !made)
    return tl::unexpected(made.error());
  std::error_code ignored;
  if (const auto place = std::filesystem::path(given.html).parent_path();
      !place.empty() && !is_directory(place, ignored))
    return fail(Code::not_found, "--html: make the directory '" + place.string() + "' first");
  return run;
}

std::string offered_text(const tools::Json& point) {
  std::string text;
  for (const tools::Json& load : point.value("offered", tools::Json::array())) {
    text += formatted("    offered {:g} % ", load.value("percent", 0.0)) +
            filled(load, "({offered_per_s}/s, reached {per_s}/s): p50 {p50_ns}, p99 {p99_ns}\n");
  }
  return text;
}

// The lines below the row of a point. They also say where a figure means less than it seems to.
std::string notes_of(const tools::Json& point) {
  constexpr uint64_t kSamplesOfAP99 = 100;
  constexpr double kClearlyAbove = 1.1;
  std::string text;
  if (point["caisson"].value("samples", kSamplesOfAP99) < kSamplesOfAP99)
    text += filled(point, "    only {caisson.samples} samples: allow more --seconds\n");
  if (ratio_of(point.value("ratio_line", 0.0), point.value("ratio_rate", 0.0)) > kClearlyAbove) {
    text += filled(point,
                   "    the bare loop carries {ratio_line / ratio_rate %} of ib_write_bw, so that "
                   "is not the line's limit: go by rate/bare\n");
  }
  text += offered_text(point);
  return point.contains("lossy") ? text + "    " + loss_text(point) + "\n" : text;
}

std::string cluster_text(const tools::Json& result) {
  std::string text = text_table(result["points"],
                                {{"replicas", "{replicas}"},
                                 {"entry", "{bytes}"},
                                 {"batch", "{batch}"},
                                 {"outstanding", "{inflight}"},
                                 {"level", "{durability}", true},
                                 {"numa", "{numa}"},
                                 {"p50", "{caisson.p50_ns}"},
                                 {"p99", "{caisson.p99_ns}"},
                                 {"entries/s", "{caisson.per_s}"},
                                 {"p50/bare", "{ratio_p50}"},
                                 {"rate/bare", "{ratio_rate %}"},
                                 {"of line", "{ratio_line %}"}},
                                notes_of);
  for (const tools::Json& point : result["spread"])
    text += "  " + spread_text(point) + "\n" + offered_text(point);
  for (const tools::Json& trial : result["failover"])
    text += filled(trial, "  failover, {replicas} replicas: ") + failover_text(trial) + "\n";
  for (const tools::Json& leader : result["leaders"]) {
    text +=
        filled(leader,
               "  {replicas} replicas, numa {numa}: leader on core {core} (node {core_numa_node})");
    if (!leader.value("adapter", "").empty())
      text += filled(leader, ", adapter {adapter} (node {adapter_numa_node})");
    if (leader.contains("acknowledged_while_stopped"))
      text += filled(
          leader, "; {acknowledged_while_stopped} acknowledged while every follower was stopped");
    text += "; persists by " + leader.value("persists_by", "store") + "\n";
  }
  for (const tools::Json& floor : result["perftest"]) {
    if (floor.contains("strict_bw_bytes_per_s"))
      text += filled(floor,
                     "  perftest, {bytes}: {strict_bw_bytes_per_s / bw_bytes_per_s %} of its rate "
                     "with the strict PCIe order of a ring\n");
    if (floor.contains("why_not"))
      text += filled(floor, "  perftest, {bytes}: not measured: {why_not}\n");
  }
  if (result.contains("unfinished")) text += filled(result, "  UNFINISHED: {unfinished}\n");
  return text + filled(result, "  everything: {samples_path}\n");
}

tools::Exit run_bench_cluster(const ClusterOptions& given, bool json) {
  const auto options = complete(given);
  if (!options) return tools::report(options.error(), json);
  bool missed = false;
  const tools::Exit exit = play_benchmark(
      json,
      [&](const auto& progress) -> Result<tools::Json> {
        auto result = run_cluster(*options, progress);
        if (!result) return tl::unexpected(result.error());
        const std::string page = cluster_page(*result);
        for (const std::filesystem::path& to :
             {options->out / "report.html", std::filesystem::path(given.html)}) {
          if (to.empty()) continue;
          if (const auto written = tools::write_text(to, page); !written) {
            return tl::unexpected(written.error());
          }
        }
        missed = !result->value("ok", false);
        return result;
      },
      cluster_text);
  return missed ? tools::Exit::missed : exit;
}

}  // namespace

void add_bench_cluster(tools::Commands& commands, CLI::App& group) {
  auto options = std::make_shared<ClusterOptions>();
  ClusterRunOptions& run = options->run;
  CLI::App* command = commands.add(
      group, "cluster", "appends on several machines, beside the limits of their network",
      "  caisson bench cluster --hosts node1,node2,node3\n"
      "  caisson bench cluster --hosts hosts.toml --html report.html\n"
      "  caisson bench cluster --hosts hosts.toml --size 64,64KiB --inflight 1,256 --replicas 3,5\n"
      "  caisson bench cluster --hosts hosts.toml --durability replicated,persisted,all --json\n"
      "  caisson bench cluster --hosts hosts.toml --logs 6 --poller default --failover 10\n"
      "  caisson bench cluster --hosts hosts.toml --numa near,far\n\n"
      "The hosts file names the machines, and the launcher (ssh, srun, mpirun) that runs commands "
      "on\n"
      "them. The first machine leads. Each point is measured in turns with a bare loop of writes "
      "to\n"
      "the same followers. ib_write_bw and ib_write_lat (perftest) run between the same machines.\n"
      "docs/operate/measuring.md explains the file.\n",
      options, run_bench_cluster);
  add_hosts_choice(command, options->choice,
                   "also measure so many logs at once, led by the machines in turn (1)");
  command->add_option("--size", options->sizes, "payloads of entries (64,4KiB,64KiB)")
      ->delimiter(',');
  command->add_option("--replicas", run.replicas, "how many of the machines (all)")
      ->delimiter(',')
      ->check(CLI::Range(1, 7));
  command->add_option("--batch", run.batches, "entries of one atomic append (1)")
      ->delimiter(',')
      ->check(CLI::Range(1, 256));
  command->add_option("--inflight", run.inflight, "appends outstanding (1,64)")
      ->delimiter(',')
      ->check(CLI::Range(1, 1024));
  command->add_option("--durability", run.durabilities, "levels (persisted)")->delimiter(',');
  command->add_option("--numa", run.numa, "where the leader's thread runs: any, near, far (any)")
      ->delimiter(',')
      ->check(CLI::IsMember({"any", "near", "far"}));
  command
      ->add_option("--poller", run.poller,
                   "of the leader: inline, or a thread as by default (inline)")
      ->check(CLI::IsMember({"inline", "default"}));
  command
      ->add_option("--offered", run.offered,
                   "percentages of the full rate, for latency against load; 0: none (10,50,75,90)")
      ->delimiter(',')
      ->check(CLI::Range(0.0, 150.0));
  command
      ->add_option("--failover", run.failovers, "also kill and pause the leader so many times (0)")
      ->check(CLI::Range(0, 1000));
  command->add_option("--seconds", run.seconds, "how long the engine appends at each point")
      ->check(CLI::Range(0.1, 3600.0))
      ->capture_default_str();
  command
      ->add_option("--lose", run.lose_percent,
                   "with DPDK: also measure while this percentage of frames is lost")
      ->check(CLI::Range(0.0, 20.0));
  tools::add_bytes(command, "--ring-bytes", run.ring_bytes,
                   "of each replica: a power of two (64MiB)");
  command->add_flag("!--no-perftest", run.perftest, "do not run ib_write_bw and ib_write_lat");
  command->add_option(
      "--out", options->out,
      "directory for result.json, report.html, raw samples and the output of the hosts");
  command->add_option("--html", options->html, "write the page to this file, too");
}

// `bench cluster` runs this on the machines. It is not for people, and therefore not in the help.
std::optional<int> run_bench_host(int argc, const char* const* argv) {
  const std::string_view name = argc > 1 ? argv[1] : "";
  if (!tools::is_bench_host_command(name)) return std::nullopt;
  CLI::App app;
  HostOptions options;
  app.add_option("--config", options.configuration)->required();
  app.add_option("--secret", options.secret)->required();
  app.add_option("--port", options.port);
  app.add_option("--scratch", options.scratch);
  app.add_flag("--scratch-device", options.scratch_device);
  app.add_option("--points", options.points);
  app.add_option("--followers", options.followers);
  app.add_option("--samples", options.samples);
  app.add_option("--numa", options.numa);
  app.add_option("--poller", options.poller);
  app.add_option("--task", options.task);
  try {
    app.parse(argc - 1, argv + 1);
  } catch (const CLI::ParseError& error) {
    return app.exit(error);
  }
  if (name == tools::kBenchAgentCommand) return agents::run_role(options);
  return name == tools::kBenchLeadCommand ? run_cluster_leader(options)
                                          : run_cluster_follower(options);
}

}  // namespace caisson::bench
