// SPDX-License-Identifier: BSD-3-Clause
#include "bench/store/run.hpp"

namespace caisson::bench {

namespace {

constexpr uint64_t kStateBytesMin = uint64_t{32} << 20;

std::string store_load_text(const Json& load) {
  return filled(load,
                "  commands        {commands} of 4 KiB, {failed} failed; p99 {latency.p99_ns}, "
                "longest {latency.max_ns}\n");
}

}  // namespace

Result<Json> run_store(const StoreRunOptions& options, const ShowProgress& progress) {
  if (options.state_bytes < kStateBytesMin)
    return fail(Code::invalid, "--state-bytes is too small to be timed: give at least 32MiB");
  std::error_code unknown;
  if (options.joins != 0 && space(options.directory, unknown).available / 8 < options.state_bytes)
    return fail(Code::no_space, options.directory.string() +
                                    " has no room for eight times the state: name another --dir, "
                                    "or a smaller --state-bytes");
  StoreCluster cluster{options, progress};
  const auto commands = cluster.open().and_then([&] { return measure_commands(cluster); });
  if (!commands) return tl::unexpected(commands.error());
  const Result<Json> saving = options.joins != 0 ? grow_state(cluster) : Json();
  if (!saving) return tl::unexpected(saving.error());
  Json joins = Json::array();
  for (uint8_t id = StoreCluster::kVoters + 1; joins.size() < options.joins; ++id) {
    const auto join = measure_join(cluster, ReplicaId{id});
    if (!join) return tl::unexpected(join.error());
    joins.push_back(*join);
  }
  Json result{{"benchmark", "store"}};
  result.update(*commands);
  result.update({{"state_bytes", options.state_bytes},
                 {"unlimited", options.unlimited},
                 {"saving", *saving},
                 {"joins", joins}});
  return result;
}

std::string store_text(const Json& result) {
  std::string text =
      filled(result,
             "commands of 64 B with an empty apply; 3 replicas with TLS, disks and archives\n"
             "  one at a time   p50 {command.p50_ns}, p99 {command.p99_ns}; "
             "{command.p50_ns / append.p50_ns} times an append of {append.p50_ns}\n"
             "  pipelined       {commands_per_s} commands/s; {commands_per_s / appends_per_s %} of "
             "{appends_per_s} appends/s\n");
  if (result.at("saving").is_null()) return text;
  text +=
      filled(result, "each replica saves {state_bytes}\n") + store_load_text(result.at("saving"));
  for (const Json& join : result.at("joins")) {
    text += result.at("unlimited") ? "a new member joins, without a limit on the rate\n"
                                   : "a new member joins, at the default rate\n";
    text += filled(join,
                   "  transfers       {transfers}, at {bytes_per_s}; "
                   "{bytes_per_s / bare_bytes_per_s %} of a bare copy at {bare_bytes_per_s}\n"
                   "  further memory  {further_memory_bytes}\n");
    text += store_load_text(join.at("load"));
  }
  return text;
}

}  // namespace caisson::bench
