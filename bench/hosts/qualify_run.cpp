// SPDX-License-Identifier: BSD-3-Clause
#include "bench/hosts/qualify_run.hpp"

#include <algorithm>
#include <cmath>

#include "base/text.hpp"
#include "bench/agents/pair_checks.hpp"
#include "bench/hosts/host_cluster.hpp"
#include "bench/verbs/mock/timing.hpp"
#include "caisson/caisson.hpp"
#include "core/config/config.hpp"
#include "transport/verbs/patience.hpp"

namespace caisson::bench {

namespace {

using Json = nlohmann::ordered_json;

bool all_pairs_passed(const Json& result, const char* check) {
  return std::ranges::all_of(result.at("pairs"), [&](const Json& pair) {
    return pair.contains(check) && pair[check].at("passed").get<bool>();
  });
}

Result<void> check_pairs(const QualifyOptions& options, HostPlan plan,
                         const std::function<void(const std::string&)>& progress, Json& result) {
  const auto& hosts = options.hosts.hosts;
  const size_t pairs = hosts.size() * (hosts.size() - 1);
  plan.kept /= "pairs";
  plan.patience =
      std::chrono::seconds(pairs * (10 + options.rounds / 50) *
                           agents::patience_ns(options.hosts.round_trip_us) / 1'000'000'000);
  progress("examining the hosts");
  HostCluster cluster(options.hosts, plan);
  const auto started = cluster.prepare().and_then([&] { return cluster.start_agents("pair_end"); });
  if (!started) return started;
  for (size_t serial = 0; serial < pairs; ++serial) {
    const size_t writer = serial / (hosts.size() - 1),
                 target = (writer + 1 + serial % (hosts.size() - 1)) % hosts.size();
    progress(formatted("pair {} of {}: {} writes to {}", serial + 1, pairs, hosts[writer].name,
                       hosts[target].name));
    const auto checks = cluster.conduct(
        {{"writer", writer}, {"target", target}, {"rounds", options.rounds}, {"serial", serial}});
    if (!checks) return tl::unexpected(checks.error());
    result["pairs"].push_back({{"writer", hosts[writer].name}, {"target", hosts[target].name}});
    result["pairs"].back().update(*checks);
  }
  return cluster.describe(result["hosts"]);
}

// A list costs one fetch more than single posts do, and saves a doorbell. The wire gets the time
// that the assumed parts leave. That holds only for a write with a read.
Json link_profile_of(const Json& pair) {
  const mock::LinkProfile assumed;
  const Json& times = pair.at("times");
  double commands_ns = 0;
  for (const double ns : times.at("commands_ns")) commands_ns += ns;
  Json profile{
      {"command_ns", commands_ns / static_cast<double>(times.at("commands_ns").size())},
      {"repeat_ns", times.value("timeout_ns", 0.0) / (transport::verbs::Patience{}.retries + 1)}};
  if (pair.at("path").at("persists_by") != "read_after_write") return profile;
  const double list_ns = times.at("post_singly").at("off_ns"),
               singly_ns = times.at("post_singly").at("on_ns");
  const double half_ns =
      std::max(0.0, list_ns - assumed.post_ns - assumed.push_ns - assumed.report_ns) / 2;
  const double fetch_ns = std::clamp(list_ns - singly_ns + assumed.post_ns, 0.0, half_ns);
  profile.update({{"fetch_ns", fetch_ns}, {"wire_ns", half_ns - fetch_ns}});
  return profile;
}

}  // namespace

void add_verdict(Json& result, HostsFile hosts) {
  result["ok"] = result.contains("failover") && result["failover"].at("passed").get<bool>() &&
                 std::ranges::all_of(agents::kPairChecks, [&](const char* check) {
                   return all_pairs_passed(result, check);
                 });
  const Json pairs = result.at("pairs");
  const auto needed_us = [](const Json& pair) {
    return pair.value("/times/needs_round_trip_us"_json_pointer, 0.0);
  };
  const auto [fastest, slowest] = std::ranges::minmax_element(pairs, {}, needed_us);
  if (needed_us(*fastest) == 0) return;
  // Twice the need, in whole milliseconds.
  if (!all_pairs_passed(result, "times"))
    hosts.round_trip_us =
        std::min(static_cast<uint64_t>(std::ceil(needed_us(*slowest) / 500)) * 1000,
                 config::kRoundTripUsMax);
  const EngineOptions limits = limits_of(hosts);
  const auto helps = [&](const char* setting) {
    return 2 * std::ranges::count_if(
                   pairs,
                   [&](const Json& pair) { return pair["times"][setting]["helps"].get<bool>(); }) >
           std::ssize(pairs);
  };
  result["settings"] = {
      {"failure_detection",
       {{"round_trip_us", limits.round_trip_us},
        {"suspect_after_us", limits.suspect_after_us},
        {"link_hint_us", limits.link_hint_us}}},
      {"verbs",
       {{"post_singly", helps("post_singly")},
        {"relaxed_ordering", helps("relaxed_ordering") && all_pairs_passed(result, "ordering")}}}};
  result["link_profile"] = link_profile_of(*slowest);
}

Result<Json> run_qualify(const QualifyOptions& options,
                         const std::function<void(const std::string&)>& progress) try {
  const std::filesystem::path file = options.out / "result.json";
  std::error_code ignored;
  std::filesystem::remove(file, ignored);  // an earlier verdict must not pass for this one
  Json result{{"ok", false},
              {"benchmark", "qualify"},
              {"version", std::string(version())},
              {"persistence", config::name(options.hosts.persistence)},
              {"rounds", options.rounds},
              {"proves_nothing_about", "a loss of power"},
              {"path", file.string()}};
  for (const BenchHost& host : options.hosts.hosts)
    result["hosts"].push_back({{"name", host.name}, {"address", host.address}});
  HostPlan plan{static_cast<uint32_t>(options.hosts.hosts.size()),
                options.logs,
                agents::kQualifyRingBytes,
                true,
                {},
                options.out};
  if (const auto checked = check_pairs(options, plan, progress, result); !checked)
    return tl::unexpected(checked.error());
  if (all_pairs_passed(result, "times")) {
    progress("failovers");
    plan.kept /= "failover";
    const auto failover = run_failovers(options.hosts, plan, plan.replicas);
    result["failover"] = failover ? *failover
                                  : Json{{"passed", false},
                                         {"found", failover.error().message},
                                         {"cure", "mend that, and repeat the command"}};
  }
  add_verdict(result, options.hosts);
  return tools::write_text(file, result.dump(2, ' ', false, Json::error_handler_t::replace) + "\n")
      .map([&] { return result; });
} catch (const Json::exception& error) {
  return fail(Code::io, std::string("a host printed JSON of an unexpected form: ") + error.what());
}

}  // namespace caisson::bench
