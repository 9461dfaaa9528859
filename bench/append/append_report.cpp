// SPDX-License-Identifier: BSD-3-Clause
#include <algorithm>
#include <fstream>

#include "bench/append/append_run.hpp"

namespace caisson::bench {

namespace {

using Json = nlohmann::ordered_json;

double ratio(double value, double base) { return base > 0 ? value / base : 0; }

double variant_goodput(const FloorVariant& variant, uint64_t payload_bytes) {
  return variant.entries_per_s() * static_cast<double>(payload_bytes);
}

Json optional_number(const std::optional<double>& value) {
  return value ? Json(*value) : Json(nullptr);
}

Json floor_object(const AppendRunResult& result) {
  const FloorVariant& latency = result.floor[result.floor_latency];
  const FloorVariant& rate = result.floor[result.floor_rate];
  Json variants = Json::array();
  for (const FloorVariant& variant : result.floor) {
    const Percentiles p = variant.samples.percentiles();
    variants.push_back({{"name", variant.name},
                        {"p50_ns", p.p50_ns},
                        {"p99_ns", p.p99_ns},
                        {"p999_ns", p.p999_ns},
                        {"max_ns", p.max_ns},
                        {"appends_per_s", variant.entries_per_s()},
                        {"bytes_per_s", variant_goodput(variant, result.options.payload_bytes)},
                        {"samples", p.count}});
  }
  const Percentiles p = latency.samples.percentiles();
  return {
      {"p50_ns", p.p50_ns},
      {"p99_ns", p.p99_ns},
      {"bytes_per_s", variant_goodput(rate, result.options.payload_bytes)},
      {"appends_per_s", rate.entries_per_s()},
      {"what", "payload and 64 bytes of header, rounded to 64, stored into " +
                   std::to_string(result.options.replicas) + " mapped files of " +
                   std::to_string(result.options.ring_bytes) + " bytes, " +
                   std::to_string(result.options.inflight) +
                   " entries and one store fence an operation; p50 and p99 of the variant with the "
                   "lowest median (" +
                   latency.name + "), rates of the fastest (" + rate.name + ")"},
      {"latency_variant", latency.name},
      {"rate_variant", rate.name},
      {"variants", variants}};
}

Json follower_detail(const AppendRunResult& result) {
  const auto acknowledged =
      static_cast<double>(std::max<uint64_t>(result.acknowledged_while_stopped, 1));
  return {{"acknowledged_while_stopped", result.acknowledged_while_stopped},
          {"cpu_seconds_while_stopped", result.follower_cpu_while_stopped_s},
          {"cpu_ns_per_append_on_acknowledgement_path",
           result.follower_cpu_while_stopped_s * 1e9 / acknowledged},
          {"cpu_seconds_validating_and_delivering", result.follower_cpu_s},
          {"how",
           "every follower stopped by SIGSTOP, appends acknowledged all the same; processor time "
           "from /proc/PID/stat"}};
}

Json run_object(const AppendRunResult& result, const PollerRun& run) {
  const FloorRatios ratios = result.ratios(run);
  return {
      {"p50_ns", run.latency.p50_ns},
      {"p90_ns", run.latency.p90_ns},
      {"p99_ns", run.latency.p99_ns},
      {"p999_ns", run.latency.p999_ns},
      {"min_ns", run.latency.min_ns},
      {"max_ns", run.latency.max_ns},
      {"samples", run.latency.count},
      {"appends", run.rate.entries},
      {"measured_s", run.rate.seconds},
      {"appends_per_s", run.rate.per_s()},
      {"goodput_bytes_per_s", run.rate.per_s() * static_cast<double>(result.options.payload_bytes)},
      {"laps", run.laps},
      {"stalls", run.stalls},
      {"verified_entries", run.verified_entries},
      {"all_verified", run.all_verified},
      {"ratio_p50", ratios.p50},
      {"ratio_p99", ratios.p99},
      {"ratio_bytes", ratios.bytes},
      {"term", run.term.value}};
}

// The fields that only a run with the inline poller has.
Json inline_object(const AppendRunResult& result) {
  return {{"leader_core", result.leader_core},
          {"follower_cores", result.follower_cores},
          {"verified_per_s", optional_number(result.verified_per_s)},
          {"ratio_attainable", optional_number(result.ratio_attainable())},
          {"syscalls_per_append", optional_number(result.system_calls_per_append)},
          {"syscalls_how", result.system_calls_how},
          {"syscalls_by_thread", result.system_calls_by_thread},
          {"allocations_per_append", optional_number(result.allocations_per_append)},
          {"counted_appends", result.counted},
          {"follower_cpu", result.follower_cpu_while_stopped_s},
          {"follower_cpu_detail", follower_detail(result)}};
}

}  // namespace

std::vector<std::pair<std::string, PollerRun>> AppendRunResult::runs() const {
  std::vector<std::pair<std::string, PollerRun>> all;
  if (default_poller) all.emplace_back("default options", *default_poller);
  if (own_core_poller) all.emplace_back("pinned by default", *own_core_poller);
  if (named_core_poller) all.emplace_back("pinned by poller.cores", *named_core_poller);
  if (inline_poller) all.emplace_back("inline poller", *inline_poller);
  return all;
}

bool AppendRunResult::all_verified() const {
  return std::ranges::all_of(runs(), [](const auto& run) { return run.second.all_verified; });
}

FloorRatios AppendRunResult::ratios(const PollerRun& run) const {
  const Percentiles lowest = floor[floor_latency].samples.percentiles();
  return {ratio(run.latency.p50_ns, lowest.p50_ns), ratio(run.latency.p99_ns, lowest.p99_ns),
          ratio(run.rate.per_s(), floor[floor_rate].entries_per_s())};
}

std::optional<double> AppendRunResult::ratio_attainable() const {
  if (!verified_per_s || !inline_poller) return std::nullopt;
  return ratio(inline_poller->rate.per_s(),
               std::min(floor[floor_rate].entries_per_s(), *verified_per_s / 2));
}

std::string processor_name() {
  std::ifstream info("/proc/cpuinfo");
  for (std::string line; std::getline(info, line);) {
    if (line.starts_with("model name")) return line.substr(line.find(':') + 2);
  }
  return "unknown";
}

Json to_json(const AppendRunResult& result) {
  const AppendRunOptions& options = result.options;
  Json json{{"ok", true},
            {"benchmark", "append"},
            {"size_bytes", options.payload_bytes},
            {"replicas", options.replicas},
            {"quorum", options.replicas / 2 + 1},
            {"inflight", options.inflight},
            {"batch", options.batch},
            {"durability", name(options.durability)},
            {"fabric", "shm"},
            {"persistence", result.persistence},
            {"ring_bytes", options.ring_bytes},
            {"cpu", processor_name()}};
  if (result.default_poller) {
    json["default_poller"] = run_object(result, *result.default_poller);
    json["default_poller"]["leads_lost"] = result.leads_lost;
  }
  if (result.own_core_poller) json["own_core_poller"] = run_object(result, *result.own_core_poller);
  if (result.named_core_poller)
    json["named_core_poller"] = run_object(result, *result.named_core_poller);
  if (result.inline_poller) {
    json.update(run_object(result, *result.inline_poller));
    json.update(inline_object(result));
  }
  json["floor"] = floor_object(result);
  json["samples_path"] = options.samples.string();
  return json;
}

}  // namespace caisson::bench
