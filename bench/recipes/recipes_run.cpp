// SPDX-License-Identifier: BSD-3-Clause
#include "bench/recipes/recipes_run.hpp"

#include "bench/append/append_run.hpp"
#include "bench/client/client_run.hpp"
#include "bench/harness/append_load.hpp"
#include "bench/harness/bench_cluster.hpp"
#include "bench/harness/loaded_cluster.hpp"
#include "bench/harness/scratch_directory.hpp"
#include "bench/harness/ticks.hpp"
#include "caisson/recipes/coordination.hpp"
#include "caisson/recipes/map.hpp"

namespace caisson::bench {

namespace {

constexpr uint64_t kRecipesRingBytes = uint64_t{64} << 20;
constexpr uint64_t kRecipesTurnNs = 50'000'000;
constexpr size_t kRecipesSamplesMax = 1u << 24;
constexpr uint32_t kRecipesBatch = 16;
constexpr uint32_t kRecipesOutstanding = 1024;

// Repeats `call` for one turn. `between` is not timed.
template <class Call, class Between>
Result<void> time_turn(Samples& samples, const Call& call, const Between& between) {
  const auto end = ticks() + static_cast<uint64_t>(kRecipesTurnNs * ticks_per_ns());
  for (uint64_t now = 0; now < end;) {
    const uint64_t since = ticks();
    if (auto done = call(); !done) return tl::unexpected(done.error());
    now = ticks();
    samples.add(now - since);
    if (auto done = between(); !done) return done;
  }
  return {};
}
template <class Call>
Result<void> time_turn(Samples& samples, const Call& call) {
  return time_turn(samples, call, [] { return Result<void>(); });
}

class RecipesRun {
 public:
  explicit RecipesRun(const RecipesRunOptions& options)
      : directory_(options.directory, "caisson-recipes"),
        run_ns_(static_cast<uint64_t>(options.seconds * 1e9)),
        turns_(1 + run_ns_ / kRecipesTurnNs) {
    result_.options = options;
    for (uint32_t i = 0; i < options.keys; ++i) keys_.push_back("key-" + std::to_string(i));
  }
  ~RecipesRun() { remove_cluster(nodes_); }
  RecipesRun(const RecipesRun&) = delete;
  RecipesRun& operator=(const RecipesRun&) = delete;

  Result<RecipesRunResult> run(const std::function<void(const std::string&)>& progress) {
    progress("embedded");
    Result<void> done = directory_.make().and_then([&] { return embedded(); });
    pin_this_thread(cores_);
    progress("through a client");
    return done.and_then([&] { return through_client(); }).map([&] { return result_; });
  }

 private:
  const std::string& next_key() {
    if (++key_ == keys_.size()) key_ = 0;
    return keys_[key_];
  }

  Result<std::unique_ptr<BenchCluster>> open_cluster(const char* name) {
    pin_this_thread(cores_);
    return BenchCluster::open({.directory = directory_.path() / name,
                               .ring_bytes = kRecipesRingBytes,
                               .suspect_after_us = 10'000'000});
  }

  Result<Load> load_on(BenchCluster& cluster, uint32_t inflight, uint32_t batch) const {
    return cluster.log().appender().map([&](std::unique_ptr<Appender> appender) {
      return Load({value_.size(), inflight, batch, Durability::persisted, kRecipesRingBytes},
                  cluster.inline_engine(), cluster.log(), std::move(appender));
    });
  }

  // A map needs a log of its own, so there are two clusters. The idle one sleeps. They take turns
  // for the latencies only, because followers would catch up between the turns of a rate.
  Result<void> embedded() {
    Samples appends(kRecipesSamplesMax), puts(kRecipesSamplesMax);
    const auto bare = open_cluster("bare");
    if (!bare) return tl::unexpected(bare.error());
    if (auto done = append_batches(**bare); !done) return done;
    const auto mapped = open_cluster("map");
    auto map =
        mapped.and_then([](const auto& cluster) { return recipes::Map::open(cluster->log()); });
    if (!map) return tl::unexpected(map.error());
    auto load = load_on(**bare, 1, 1);
    if (!load) return tl::unexpected(load.error());
    for (uint64_t turn = 0; turn < turns_; ++turn) {
      auto done = load->run_for(kRecipesTurnNs, &appends).and_then([&] {
        return time_turn(puts, [&] { return map->put(next_key(), value_); });
      });
      if (!done) return done;
    }
    if (auto done = put_batches(**mapped, *map); !done) return done;
    result_.append = appends.percentiles();
    result_.put = puts.percentiles();
    return {};
  }

  Result<void> append_batches(BenchCluster& cluster) {
    auto load = load_on(cluster, kRecipesOutstanding, kRecipesBatch);
    if (!load) return tl::unexpected(load.error());
    const auto rate = load->run_verified(run_ns_, nullptr);
    if (!rate) return tl::unexpected(rate.error());
    result_.appends_per_s = rate->per_s();
    return load->make_room();
  }

  // The time includes applying every put, the snapshots and the trims.
  Result<void> put_batches(BenchCluster& cluster, recipes::Map& map) {
    const uint64_t since = ticks();
    uint64_t count = 0;
    recipes::Transaction batch;
    for (const uint64_t end_ns = monotonic_ns() + run_ns_; monotonic_ns() < end_ns;) {
      for (uint32_t taken = 0; taken < kRecipesOutstanding; taken += kRecipesBatch) {
        batch.clear();
        for (uint32_t i = 0; i < kRecipesBatch; ++i) batch.put(next_key(), value_);
        if (auto sent = map.transact_async(batch); !sent) return sent;
        ++count;
      }
      if (auto applied = map.poll(); !applied) return applied;
    }
    return map.sync().map([&] {
      const Acknowledged transactions{since, count, cluster.log().tail()};
      result_.puts_per_s =
          kRecipesBatch *
          await_verified(cluster.log(), cluster.inline_engine(), transactions).per_s();
    });
  }

  Result<void> through_client() {
    tools::ClusterShape shape;
    shape.directory = directory_.path() / "nodes";
    shape.logs = {"bare", "map", "locks"};
    const auto client =
        start_nodes(shape, nodes_).and_then([&] { return Client::connect(nodes_.client_file()); });
    if (!client) return tl::unexpected(client.error());
    const auto bare = (*client)->open_log("bare");
    const auto appender = bare.and_then([](Log* log) { return log->appender(); });
    if (!appender) return tl::unexpected(appender.error());
    auto map =
        (*client)->open_log("map").and_then([](Log* log) { return recipes::Map::open(*log); });
    if (!map) return tl::unexpected(map.error());
    auto locks = (*client)->open_log("locks").and_then(
        [](Log* log) { return recipes::Coordinator::open(*log); });
    if (!locks) return tl::unexpected(locks.error());
    const auto session = locks->open_session(kNoDeadline);
    if (!session) return tl::unexpected(session.error());
    const auto append = [&]() -> Result<void> {
      const Code code =
          (*appender)->append(recipes::as_bytes(value_), {.timeout_ns = kStallNs}).code;
      if (code != Code::ok) return fail(code, (*appender)->explain(code));
      return {};
    };
    Samples appends(kRecipesSamplesMax), puts(kRecipesSamplesMax), grants(kRecipesSamplesMax);
    for (uint64_t turn = 0; turn < turns_; ++turn) {
      auto done = time_turn(appends, append);
      (void)(*bare)->trim((*bare)->trimmable());  // the next one makes up for a failure
      if (done) done = time_turn(puts, [&] { return map->put(next_key(), value_); });
      if (done) {
        done = time_turn(
            grants, [&] { return locks->lock(*session, "lock", 0); },
            [&] { return locks->unlock(*session, "lock"); });
      }
      if (!done) return done;
    }
    result_.client_append = appends.percentiles();
    result_.client_put = puts.percentiles();
    result_.lock = grants.percentiles();
    return {};
  }

  ScratchDirectory directory_;
  const uint64_t run_ns_;
  const uint64_t turns_;
  const std::vector<int> cores_ = usable_cores();
  const std::string value_ = std::string(64, 'v');
  std::vector<std::string> keys_;
  size_t key_ = 0;
  tools::Cluster nodes_;
  RecipesRunResult result_;
};

}  // namespace

Result<RecipesRunResult> run_recipes(const RecipesRunOptions& options,
                                     const std::function<void(const std::string&)>& progress) {
  return RecipesRun(options).run(progress);
}

nlohmann::ordered_json to_json(const RecipesRunResult& result) {
  return {{"ok", true},
          {"benchmark", "recipes"},
          {"cpu", processor_name()},
          {"keys", result.options.keys},
          {"seconds", result.options.seconds},
          {"append", latency_json(result.append)},
          {"put", latency_json(result.put)},
          {"batched_appends_per_s", result.appends_per_s},
          {"batched_puts_per_s", result.puts_per_s},
          {"client_append", latency_json(result.client_append)},
          {"client_put", latency_json(result.client_put)},
          {"client_lock", latency_json(result.lock)}};
}

}  // namespace caisson::bench
