// SPDX-License-Identifier: BSD-3-Clause
#include "bench/leadership/succession.hpp"

#include "base/text.hpp"
#include "bench/harness/machine.hpp"
#include "core/threads/scheduling.hpp"

namespace caisson::bench {

namespace {

std::string one_succession_text(const Json& run) {
  std::string text =
      filled(run, run.at("benchmark") == "failover" ? "{rounds} rounds of kill -9 of the leader"
                                                    : "{rounds} transfers of the lead");
  text += filled(run, " under load, rings of {ring_bytes}, pollers ");
  text += run.at("poller_priority") == 0 ? "without priority (default)\n"
                                         : filled(run, "of priority {poller_priority}\n");
  text += filled(
      run, "  to the first new acknowledged append: p50 {p50_ns}, p99 {p99_ns}, max {max_ns}\n");
  const Json detected_by = run.value("detected_by", Json::object());
  for (const auto& [evidence, count] : detected_by.items())
    text += formatted("  detected by {}: {}\n", evidence, count.dump());
  if (!run.contains("idle_ms")) return text;
  return text +
         filled(run,
                "  the first append after a pause of {idle_ms} ms: p50 "
                "{first_append_after_pause.p50_ns}; the next one: {append_behind_it.p50_ns}\n");
}

}  // namespace

Result<Json> run_succession(const char* benchmark, const SuccessionOptions& options,
                            const ShowProgress& progress, const PlayRounds& play) {
  const auto with_priority = [&](uint32_t priority) -> Result<Json> {
    progress(formatted("starting {} replicas", options.replicas));
    auto nodes = NodeLoads::open({.directory = options.directory,
                                  .name = benchmark,
                                  .replicas = options.replicas,
                                  .ring_bytes = options.ring_bytes,
                                  .media = options.media,
                                  .suspect_after_us = options.suspect_after_us,
                                  .poller_priority = priority});
    const auto played = nodes.and_then(play);
    if (!played) return tl::unexpected(played.error());
    const std::vector<uint64_t> latencies_ns = played->at("latencies_ns");
    Json run{{"ok", true},
             {"benchmark", benchmark},
             {"rounds", latencies_ns.size()},
             {"replicas", options.replicas},
             {"ring_bytes", options.ring_bytes},
             {"poller_priority", priority},
             {"fabric", config::name(options.media.fabric())},
             {"persistence", config::name(options.media.persistence)},
             {"cpu", processor_name()},
             {"acknowledged", nodes->acknowledged()}};
    run.update(latency_json(percentiles_of(latencies_ns), {"p90_ns", "min_ns"}));
    run.update(*played);
    return run;
  };
  if (options.poller_priority) return with_priority(*options.poller_priority);
  const Result<Json> ordinary = with_priority(0);
  Result<Json> last = ordinary && threads::priority_allowed() ? with_priority(1) : ordinary;
  if (last) (*last)["default_poller"] = *ordinary;
  return last;
}

std::string succession_text(const Json& result) {
  const bool two = result.contains("default_poller") && result.at("poller_priority") != 0;
  return (two ? one_succession_text(result.at("default_poller")) : "") +
         one_succession_text(result);
}

}  // namespace caisson::bench
