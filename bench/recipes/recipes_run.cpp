// SPDX-License-Identifier: BSD-3-Clause
#include "bench/recipes/recipes_run.hpp"

#include "bench/harness/own_leader.hpp"
#include "bench/harness/timing.hpp"
#include "caisson/recipes/coordination.hpp"
#include "caisson/recipes/map.hpp"

namespace caisson::bench {

namespace {

constexpr uint64_t kRecipesTurnNs = 50'000'000;
constexpr size_t kRecipesSamplesMax = 1u << 24;
constexpr uint32_t kRecipesBatch = 16;
constexpr uint32_t kRecipesOutstanding = 1024;

class RecipesRun {
 public:
  explicit RecipesRun(const RecipesRunOptions& options) : options_(options) {
    for (uint32_t i = 0; i < options.keys; ++i) keys_.push_back("key-" + std::to_string(i));
  }

  Result<Json> run(const ShowProgress& progress) {
    progress("embedded");
    const Result<void> done = embedded();
    progress("through a client");
    return done.and_then([&] { return through_client(); }).map([&] { return result_; });
  }

 private:
  const std::string& next_key() {
    if (++key_ == keys_.size()) key_ = 0;
    return keys_[key_];
  }

  Result<std::unique_ptr<OwnLeader>> open_cluster(const char* name) {
    pin_this_thread(cores_);  // the leader of the other cluster has pinned it
    return OwnLeader::open(
        {.directory = options_.directory, .name = name, .suspect_after_us = 10'000'000});
  }

  // A map needs a log of its own, so there are two clusters. The idle one sleeps. They take turns
  // for the latencies only, because followers would catch up between the turns of a rate.
  Result<void> embedded() {
    Samples appends(kRecipesSamplesMax), puts(kRecipesSamplesMax);
    const auto bare = open_cluster("recipes-bare");
    if (!bare) return tl::unexpected(bare.error());
    if (auto done = append_batches(**bare); !done) return done;
    const auto mapped = open_cluster("recipes-map");
    auto map =
        mapped.and_then([](const auto& cluster) { return recipes::Map::open(cluster->log()); });
    if (!map) return tl::unexpected(map.error());
    auto load = (*bare)->load({value_.size()});
    if (!load) return tl::unexpected(load.error());
    for (uint64_t turn = 0; turn < turns_; ++turn) {
      auto done = load->run_for(kRecipesTurnNs, &appends).and_then([&] {
        return time_calls(kRecipesTurnNs, puts, [&] { return map->put(next_key(), value_); });
      });
      if (!done) return done;
    }
    if (auto done = put_batches(**mapped, *map); !done) return done;
    result_["append"] = latency_json(appends.percentiles());
    result_["put"] = latency_json(puts.percentiles());
    return {};
  }

  Result<void> append_batches(OwnLeader& cluster) {
    auto load = cluster.load({value_.size(), kRecipesOutstanding, kRecipesBatch});
    if (!load) return tl::unexpected(load.error());
    const auto rate = load->run_verified(run_ns_, nullptr);
    if (!rate) return tl::unexpected(rate.error());
    result_["batched_appends_per_s"] = rate->per_s();
    return load->make_room();
  }

  // The time includes applying every put, the snapshots and the trims.
  Result<void> put_batches(OwnLeader& cluster, recipes::Map& map) {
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
      result_["batched_puts_per_s"] =
          kRecipesBatch *
          await_verified(cluster.log(), cluster.inline_engine(), transactions).per_s();
    });
  }

  Result<void> through_client() {
    const auto nodes = BenchCluster::make({.directory = options_.directory,
                                           .name = "recipes",
                                           .logs = {"bare", "map", "locks"},
                                           .suspect_after_us = kPatientSuspectAfterUs});
    const auto client = nodes.and_then([](const auto& made) {
      return made->start_all().and_then([&] { return made->connect(); });
    });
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
    const auto append = [&] {
      return append_once(**appender, recipes::as_bytes(value_), kStallNs);
    };
    Samples appends(kRecipesSamplesMax), puts(kRecipesSamplesMax), grants(kRecipesSamplesMax);
    for (uint64_t turn = 0; turn < turns_; ++turn) {
      auto done = time_calls(kRecipesTurnNs, appends, append);
      (void)(*bare)->trim((*bare)->trimmable());  // the next one makes up for a failure
      if (done)
        done = time_calls(kRecipesTurnNs, puts, [&] { return map->put(next_key(), value_); });
      if (done) {
        done = time_calls(
            kRecipesTurnNs, grants, [&] { return locks->lock(*session, "lock", 0); },
            [&] { return locks->unlock(*session, "lock"); });
      }
      if (!done) return done;
    }
    result_["client_append"] = latency_json(appends.percentiles());
    result_["client_put"] = latency_json(puts.percentiles());
    result_["client_lock"] = latency_json(grants.percentiles());
    return {};
  }

  const RecipesRunOptions& options_;
  const uint64_t run_ns_ = ns_of(options_.seconds);
  const uint64_t turns_ = 1 + run_ns_ / kRecipesTurnNs;
  const std::vector<int> cores_ = usable_cores();
  const std::string value_ = std::string(64, 'v');
  std::vector<std::string> keys_;
  size_t key_ = 0;
  Json result_{{"ok", true},
               {"benchmark", "recipes"},
               {"cpu", processor_name()},
               {"keys", options_.keys},
               {"seconds", options_.seconds}};
};

}  // namespace

Result<Json> run_recipes(const RecipesRunOptions& options, const ShowProgress& progress) {
  return RecipesRun(options).run(progress);
}

std::string recipes_text(const Json& result) {
  return filled(
      result,
      "values of 64 B under {keys} keys, persisted on a quorum of 3 replicas of this machine\n"
      "  put, inline poller  p50 {put.p50_ns}, p99 {put.p99_ns}; {put.p50_ns / append.p50_ns} "
      "times an append of {append.p50_ns}\n"
      "  in batches of 16    {batched_puts_per_s} puts/s; "
      "{batched_puts_per_s / batched_appends_per_s %} of {batched_appends_per_s} appends/s\n"
      "  put, as a client    p50 {client_put.p50_ns}, p99 {client_put.p99_ns}; "
      "{client_put.p50_ns / client_append.p50_ns} times an append of {client_append.p50_ns}\n"
      "  lock, as a client   p50 {client_lock.p50_ns}, p99 {client_lock.p99_ns}; "
      "{client_lock.p50_ns / client_append.p50_ns} times that append\n");
}

}  // namespace caisson::bench
