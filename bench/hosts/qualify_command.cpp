// SPDX-License-Identifier: BSD-3-Clause
#include <cstdio>
#include <set>

#include "base/text.hpp"
#include "bench/agents/adapter_facts.hpp"
#include "bench/agents/pair_checks.hpp"
#include "bench/bench_command.hpp"
#include "bench/hosts/host_cluster.hpp"
#include "bench/hosts/hosts_option.hpp"
#include "bench/hosts/qualify_run.hpp"

namespace caisson::bench {

namespace {

struct QualifyCommand {
  HostsChoice choice;
  QualifyOptions run;
};

// Of a check that all pairs have passed: sums, and the times of the slowest pair.
std::string figures_text(const tools::Json& pairs, const std::string& check) {
  const auto sum = [&](const char* key) {
    uint64_t all = 0;
    for (const tools::Json& pair : pairs) all += pair[check][key].get<uint64_t>();
    return all;
  };
  const auto longest = [&](const char* pointer) {
    double ns = 0;
    for (const tools::Json& pair : pairs)
      ns = std::max(ns, pair[check].value(tools::Json::json_pointer(pointer), 0.0));
    return tools::human_ns(ns);
  };
  if (check == "path") return formatted("{} pairs of a writer and a target", pairs.size());
  if (check == "fencing") return formatted("{} revocations under load", sum("revocations"));
  if (check == "stale_writers")
    return formatted("{} grants beside an old connection", sum("grants"));
  if (check == "ordering") return formatted("{} batches", sum("batches"));
  if (check == "sleep")
    return formatted("{} batches, of which {} woke their target", sum("batches"), sum("woken"));
  return formatted("a small batch {} ({} singly), a seal {}, giving up {}",
                   longest("/post_singly/off_ns"), longest("/post_singly/on_ns"),
                   longest("/seal_ns"), longest("/timeout_ns"));
}

void print_row(const std::string& check, const char* outcome, const std::string& text) {
  tools::print_text(formatted("{:14} {:8} {}\n", check, outcome, text));
}

void print_pair_check(const tools::Json& pairs, const std::string& check) {
  std::set<std::string> cures;
  size_t left_out = 0;
  for (const tools::Json& pair : pairs) {
    if (!pair.contains(check)) {
      ++left_out;
    } else if (!pair[check]["passed"].get<bool>()) {
      print_row(check, "FAILED",
                formatted("{} to {}: {}", pair.value("writer", ""), pair.value("target", ""),
                          pair[check].value("found", "")));
      cures.insert(pair[check].value("cure", ""));
    }
  }
  for (const std::string& cure : cures) print_row("", "cure:", cure);
  if (left_out != 0)
    print_row(check, "not run", formatted("for {} of {} pairs", left_out, pairs.size()));
  if (left_out == 0 && cures.empty()) print_row(check, "passed", figures_text(pairs, check));
}

void print_qualified(const tools::Json& result) {
  for (const tools::Json& host : result["hosts"])
    tools::print_text(
        formatted("{}: {}\n", host.value("name", ""), agents::facts_text(host["adapter"])));
  tools::print_text("\n");
  for (const char* check : agents::kPairChecks) print_pair_check(result["pairs"], check);
  if (result.contains("failover")) {
    print_row("failover", result["failover"]["passed"].get<bool>() ? "passed" : "FAILED",
              failover_text(result["failover"]));
  } else {
    print_row("failover", "not run", "until path and times have passed");
  }
  if (result.contains("settings")) {
    tools::print_text("\nAdvised for each node.toml, in place of the values that it has:\n");
    for (const auto& [table, keys] : result["settings"].items()) {
      tools::print_text("  [" + table + "]\n");
      for (const auto& [key, value] : keys.items())
        tools::print_text("  " + key + " = " + value.dump() + "\n");
    }
  }
  tools::print_text(formatted("\n{}. This proves nothing about a loss of power.\nEverything: {}\n",
                              result["ok"].get<bool>() ? "QUALIFIED" : "NOT QUALIFIED",
                              result.value("path", "")));
}

tools::Exit run_bench_qualify(const QualifyCommand& given, bool json) {
  auto hosts = chosen_hosts(given.choice);
  if (!hosts) return tools::report(hosts.error(), json);
  if (hosts->fabric != FabricKind::verbs)
    return tools::report(
        {Code::invalid,
         "bench qualify checks RDMA adapters: use fabric = \"verbs\", or 'caisson bench "
         "cluster --failover 3'"},
        json);
  if (hosts->hosts.size() < 3)
    return tools::report(
        {Code::invalid,
         "a failover needs three hosts. With two machines, name one of them twice: --hosts a,b,a"},
        json);
  QualifyOptions run = given.run;
  run.hosts = std::move(*hosts);
  run.logs = given.choice.logs;
  run.out =
      std::filesystem::absolute(run.out.empty() ? samples_directory("") / "qualify" : run.out);
  tools::Progress progress(json);
  const auto result = run_qualify(run, [&](const std::string& line) { progress.show(line); });
  progress.clear();
  if (!result) return tools::report(result.error(), json);
  json ? tools::print_json(*result) : print_qualified(*result);
  return result->at("ok").get<bool>() ? tools::Exit::ok : tools::Exit::missed;
}

}  // namespace

void add_bench_qualify(tools::Commands& commands, CLI::App& group) {
  auto options = std::make_shared<QualifyCommand>();
  CLI::App* command = commands.add(
      group, "qualify", "whether RDMA adapters fence, order, wake and fail over as needed",
      "  caisson bench qualify --hosts node1,node2,node3\n"
      "  caisson bench qualify --hosts hosts.toml --logs 16 --out results\n"
      "  salloc -N3 caisson bench qualify --json\n\n"
      "Each machine writes to each other one. Then whole nodes are killed and paused.\n"
      "It ends with a verdict and with settings for the nodes; exit code 24: not qualified.\n"
      "It proves nothing about a loss of power. docs/operate/measuring.md explains the "
      "checks.\n",
      options, run_bench_qualify);
  add_hosts_choice(command, options->choice, "how many logs have to fail over (1)");
  command
      ->add_option("--rounds", options->run.rounds,
                   "revocations for each pair; the other checks grow with it (1000)")
      ->check(CLI::Range(5, 100'000));
  command->add_option("--out", options->run.out,
                      "directory for result.json and the output of the hosts");
}

}  // namespace caisson::bench
