// SPDX-License-Identifier: BSD-3-Clause
#include "bench/hosts/cluster_run.hpp"

#include <algorithm>
#include <utility>

#include "bench/hosts/host_cluster.hpp"
#include "bench/hosts/perftest.hpp"
#include "caisson/caisson.hpp"
#include "core/config/config.hpp"

namespace caisson::bench {

namespace {

using Json = nlohmann::ordered_json;

Json points_of(const ClusterRunOptions& options) {
  Json points = Json::array();
  for (const std::string& durability : options.durabilities) {
    for (const uint64_t bytes : options.sizes) {
      for (const uint32_t batch : options.batches) {
        for (const uint32_t inflight : options.inflight) {
          if (batch <= inflight)
            points.push_back({{"bytes", bytes},
                              {"batch", batch},
                              {"inflight", inflight},
                              {"durability", durability}});
        }
      }
    }
  }
  return points;
}

// The points as the hosts get them. Only a full pipeline can take entries as they become due.
Json tasks_of(const ClusterRunOptions& options) {
  Json points = points_of(options);
  for (Json& point : points) {
    const bool open = point["inflight"] > point["batch"] &&
                      point["inflight"] == std::ranges::max(options.inflight);
    point.update({{"seconds", options.seconds},
                  {"lose_percent", options.lose_percent},
                  {"offered", open ? options.offered : std::vector<double>{}}});
  }
  return points;
}

class ClusterMeasurement {
 public:
  ClusterMeasurement(const ClusterRunOptions& options,
                     const std::function<void(const std::string&)>& progress)
      : options_(options), progress_(progress) {}

  Result<Json> operator()() {
    if (const auto made = tools::make_directories(options_.out); !made) {
      return tl::unexpected(made.error());
    }
    begin();
    std::vector<uint32_t> counts = options_.replicas;
    if (counts.empty()) counts = {static_cast<uint32_t>(options_.hosts.hosts.size())};
    for (const uint32_t replicas : counts) {
      for (const std::string& numa : options_.numa) {
        if (const auto measured = measure(replicas, numa); !measured) {
          return tl::unexpected(measured.error());
        }
      }
      // A failure of these further runs must not cost the figures so far.
      const auto measured = spread(replicas).and_then([&] { return fail_over(replicas); });
      if (measured) continue;
      result_.update({{"ok", false}, {"unfinished", measured.error().message}});
      break;
    }
    const auto written =
        tools::write_text(options_.out / "result.json",
                          result_.dump(2, ' ', false, Json::error_handler_t::replace) + "\n");
    if (!written) return tl::unexpected(written.error());
    return std::move(result_);
  }

 private:
  void begin() {
    Json hosts = Json::array();
    for (const BenchHost& host : options_.hosts.hosts) {
      hosts.push_back({{"name", host.name}, {"address", host.address}, {"device", host.device}});
    }
    result_ = {{"ok", true},
               {"benchmark", "cluster"},
               {"version", std::string(version())},
               {"hosts", hosts},
               {"launcher", options_.hosts.launcher},
               {"fabric", config::name(options_.hosts.fabric)},
               {"persistence", config::name(options_.hosts.persistence)},
               {"ring_bytes", options_.ring_bytes},
               {"seconds", options_.seconds},
               {"poller", options_.poller},
               {"leaders", Json::array()},
               {"perftest", Json::array()},
               {"points", Json::array()},
               {"spread", Json::array()},
               {"failover", Json::array()},
               {"samples_path", options_.out.string()}};
  }

  // Measures the same adapters without a log. If that is not possible, the result says why.
  void measure_floor(uint32_t replicas) {
    for (const uint64_t bytes : options_.sizes) {
      if (interruption_waits()) return;
      progress_("ib_write_bw and ib_write_lat of " + std::to_string(bytes) + " bytes, " +
                std::to_string(replicas) + " replicas");
      result_["perftest"].push_back(run_perftest(options_.hosts, replicas, bytes, options_.out));
    }
  }

  HostPlan plan(uint32_t replicas, uint32_t logs, const std::string& name) const {
    const double each_s =
        static_cast<double>(4 + options_.offered.size()) * (options_.seconds + 10);
    return {replicas,
            logs,
            options_.ring_bytes,
            false,
            std::chrono::seconds(static_cast<size_t>(each_s) * points_of(options_).size()),
            options_.out / ("replicas-" + std::to_string(replicas) + "-" + name)};
  }

  Result<void> spread(uint32_t replicas) {
    if (options_.logs == 1) return {};
    progress_(std::to_string(replicas) + " replicas: " + std::to_string(options_.logs) + " logs");
    HostCluster cluster(options_.hosts, plan(replicas, options_.logs, "logs"));
    return cluster.prepare()
        .and_then([&] { return cluster.start_agents("node_keeper"); })
        .and_then([&] {
          return cluster.conduct({{"points", tasks_of(options_)}});
        })
        .map([&](const Json& measured) {
          for (size_t i = 0; Json point : points_of(options_)) {
            point["replicas"] = replicas;
            point.update(measured.at("points").at(i++));
            point["goodput_bytes_per_s"] = point.value("per_s", 0.0) * point.value("bytes", 0.0);
            result_["spread"].push_back(point);
          }
        });
  }

  Result<void> fail_over(uint32_t replicas) {
    if (options_.failovers == 0) return {};
    progress_(std::to_string(replicas) + " replicas: failovers");
    return run_failovers(options_.hosts, plan(replicas, options_.logs, "failover"),
                         options_.failovers)
        .map([&](Json measured) {
          measured["replicas"] = replicas;
          if (!measured.at("passed").get<bool>()) result_["ok"] = false;
          result_["failover"].push_back(measured);
        });
  }

  Result<void> measure(uint32_t replicas, const std::string& numa) {
    const Json points = points_of(options_);
    const std::string what = std::to_string(replicas) + " replicas, NUMA node " + numa;
    progress_(what + ": starting");
    HostCluster cluster(options_.hosts, plan(replicas, 1, numa));
    if (const auto prepared = cluster.prepare(); !prepared) return prepared;
    if (options_.perftest && replicas > 1 && options_.hosts.fabric != FabricKind::dpdk &&
        numa == options_.numa.front())
      measure_floor(replicas);
    if (const auto started = cluster.start_followers(); !started) return started;
    progress_(what + ": " + std::to_string(points.size()) + " points of " +
              std::to_string(static_cast<int>(options_.seconds)) + " s");
    const auto lines = cluster.lead("--numa " + numa + " --poller " + options_.poller +
                                    " --points " + shell_word(tasks_of(options_).dump()));
    if (!lines) return tl::unexpected(lines.error());
    progress_(what + ": fetching samples");
    for (size_t i = 0; i < points.size(); ++i) {
      if (const auto fetched = cluster.fetch("point-" + std::to_string(i) + ".u32"); !fetched)
        return fetched;
    }
    if (const auto described = cluster.describe(result_["hosts"]); !described) return described;
    return take(replicas, numa, points, *lines);
  }

  Result<void> take(uint32_t replicas, const std::string& numa, const Json& points,
                    const std::vector<Json>& lines) {
    Json leader{{"replicas", replicas}, {"numa", numa}};
    size_t taken = 0;
    for (const Json& line : lines) {
      if (!line.contains("point")) {
        leader.update(line);
        continue;
      }
      Json entry{{"replicas", replicas}, {"numa", numa}};
      entry.update(points.at(line["point"].get<size_t>()));
      entry.update(line);
      add_ratios(entry);
      result_["points"].push_back(entry);
      ++taken;
    }
    result_["leaders"].push_back(leader);
    if (taken == points.size()) return {};
    return fail(Code::internal, "the leader measured " + std::to_string(taken) + " of " +
                                    std::to_string(points.size()) + " points");
  }

  // Compares with the bare loop of the same process, and with ib_write_bw from the same machine.
  void add_ratios(Json& entry) const {
    const double per_s = entry["caisson"].value("per_s", 0.0);
    const auto bytes = static_cast<double>(entry.value("bytes", uint64_t{0}));
    const double followers = entry.value("replicas", 1.0) - 1;
    entry["goodput_bytes_per_s"] = per_s * bytes;
    entry["wire_bytes_per_s"] = per_s * bytes * followers;
    if (entry.contains("bare")) {
      const auto ratio = [&](const char* key) {
        return entry["caisson"].value(key, 0.0) / entry["bare"].value(key, 1.0);
      };
      entry["ratio_p50"] = ratio("p50_ns");
      entry["ratio_p99"] = ratio("p99_ns");
      entry["ratio_rate"] = per_s / entry["bare"].value("per_s", 1.0);
    }
    if (entry.contains("lossy")) {
      entry["ratio_lossy_rate"] = entry["lossy"].value("per_s", 0.0) / per_s;
      entry["ratio_lossy_p999"] =
          entry["lossy"].value("p999_ns", 0.0) / entry["caisson"].value("p50_ns", 1.0);
    }
    for (const Json& floor : result_["perftest"]) {
      if (floor["replicas"] != entry["replicas"] || floor["bytes"] != entry["bytes"]) continue;
      const double line = floor.value("bw_bytes_per_s", 0.0);
      if (line > 0) entry["ratio_line"] = per_s * bytes * followers / line;
    }
  }

  const ClusterRunOptions& options_;
  const std::function<void(const std::string&)>& progress_;
  Json result_;
};

}  // namespace

Result<ClusterRunResult> run_cluster(const ClusterRunOptions& options,
                                     const std::function<void(const std::string&)>& progress) {
  try {
    return ClusterMeasurement(options, progress)();
  } catch (const nlohmann::json::exception& error) {
    return fail(Code::io,
                std::string("a host printed JSON of an unexpected form: ") + error.what());
  }
}

}  // namespace caisson::bench
