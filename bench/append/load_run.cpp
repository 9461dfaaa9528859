// SPDX-License-Identifier: BSD-3-Clause
#include "bench/append/load_run.hpp"

#include "base/text.hpp"
#include "bench/harness/own_leader.hpp"
#include "bench/harness/timing.hpp"

namespace caisson::bench {

namespace {

constexpr uint32_t kOfferedOutstanding = 512;
constexpr uint64_t kBacklogMax = 4096;
constexpr size_t kOfferedSamplesMax = 1u << 23;
constexpr double kBoundlessPerS = 1e12;

Result<Json> offer(Load& load, double per_s, double seconds) {
  Samples samples(kOfferedSamplesMax);
  const uint64_t appended = load.appended(), shed = load.shed();
  return load.run_offered(per_s, ns_of(seconds), samples).map([&](const VerifiedRate& rate) {
    const uint64_t offered = load.appended() - appended + load.shed() - shed;
    Json row{{"offered_per_s", static_cast<double>(offered) / seconds},
             {"taken_per_s", rate.per_s()},
             {"shed", load.shed() - shed}};
    row.update(latency_json(samples.percentiles(), {"p999_ns"}));
    return row;
  });
}

}  // namespace

Result<Json> run_load(const LoadRunOptions& options, const ShowProgress& progress) {
  progress(formatted("starting {} replicas", options.replicas));
  const auto leader = OwnLeader::open({.directory = options.directory,
                                       .name = "load",
                                       .replicas = options.replicas,
                                       .ring_bytes = options.ring_bytes});
  auto load = leader.and_then([&](const auto& opened) {
    return opened->load({.payload_bytes = options.payload_bytes,
                         .inflight = kOfferedOutstanding,
                         .backlog_max = kBacklogMax,
                         .timed_one_in = 8});
  });
  if (!load) return tl::unexpected(load.error());

  // Only the second round counts, because the page faults of the ring slow down the first one.
  progress("finding the capacity");
  const auto full = offer(*load, kBoundlessPerS, options.seconds).and_then([&](const Json&) {
    return offer(*load, kBoundlessPerS, options.seconds);
  });
  if (!full) return tl::unexpected(full.error());
  const double capacity_per_s = full->at("taken_per_s");

  Json loads = Json::array();
  std::optional<double> least_per_s;  // at and above the capacity
  for (const uint32_t percent : options.percents) {
    progress(formatted("offering {} % of the capacity", percent));
    const auto row = offer(*load, std::max(capacity_per_s * percent / 100, 1.0), options.seconds);
    if (!row) return tl::unexpected(row.error());
    loads.emplace_back(Json{{"percent", percent}}).update(*row);
    const double taken_per_s = row->at("taken_per_s");
    if (percent >= 100) least_per_s = std::min(least_per_s.value_or(taken_per_s), taken_per_s);
  }
  return Json{{"ok", true},
              {"benchmark", "load"},
              {"size_bytes", options.payload_bytes},
              {"replicas", options.replicas},
              {"ring_bytes", options.ring_bytes},
              {"seconds", options.seconds},
              {"persistence", config::name((*leader)->layout().persistence)},
              {"capacity_per_s", capacity_per_s},
              {"plateau", ratio_of(least_per_s.value_or(0), capacity_per_s)},
              {"loads", loads}};
}

std::string load_text(const Json& result) {
  return filled(result,
                "{size_bytes}, {replicas} replicas, capacity {capacity_per_s} appends/s, "
                "persistence {persistence}\n") +
         text_table(result.at("loads"), {{"offered", "{percent} %"},
                                         {"offered/s", "{offered_per_s}"},
                                         {"taken/s", "{taken_per_s}"},
                                         {"shed", "{shed}"},
                                         {"p50", "{p50_ns}"},
                                         {"p99", "{p99_ns}"},
                                         {"max", "{max_ns}"}}) +
         filled(result, "  at and above the capacity never less than {plateau %} of it is taken\n");
}

}  // namespace caisson::bench
