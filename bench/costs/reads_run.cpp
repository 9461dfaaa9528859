// SPDX-License-Identifier: BSD-3-Clause
#include "bench/costs/reads_run.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/clock.hpp"
#include "bench/harness/own_leader.hpp"

namespace caisson::bench {

namespace {

constexpr uint64_t kEntries = 4096;
constexpr uint64_t kTimeoutNs = 5'000'000'000;
constexpr uint64_t kWarmUp = 50;

class ReadsMeasurement {
 public:
  ReadsMeasurement(const ReadsRunOptions& options, const ShowProgress& progress)
      : options_(options), progress_(progress) {}

  Result<Json> operator()() {
    auto done = open();
    if (done) done = measure("leader");
    if (done && options_.replicas > 1) done = follow();
    if (done && options_.replicas > 1) done = measure("follower");
    if (!done) return tl::unexpected(done.error());
    return Json{{"ok", true},
                {"benchmark", "reads"},
                {"size_bytes", options_.payload_bytes},
                {"replicas", options_.replicas},
                {"ring_bytes", options_.ring_bytes},
                {"rounds", options_.rounds},
                {"persistence", config::name(leader_->layout().persistence)},
                {"ways", ways_}};
  }

 private:
  using Way = std::function<Result<void>(Position)>;

  Log& log() { return leader_->log(); }

  Result<void> open() {
    progress_("starting " + std::to_string(options_.replicas) + " replicas");
    auto leader = OwnLeader::open({.directory = options_.directory,
                                   .name = "reads",
                                   .replicas = options_.replicas,
                                   .ring_bytes = options_.ring_bytes});
    if (!leader) return tl::unexpected(leader.error());
    leader_ = std::move(*leader);
    auto appender = log().appender();
    if (!appender) return tl::unexpected(appender.error());
    const std::vector<std::byte> payload(options_.payload_bytes);
    for (uint64_t i = 0; i < kEntries; ++i) {
      const Completion done = (*appender)->append(payload);
      if (done.code != Code::ok) return fail(done.code, "an append failed");
      if (i == 0) first_ = done.position;
      last_ = done.position;
    }
    return {};
  }

  // Replica 2 takes the lead, and this process follows it.
  Result<void> follow() {
    progress_("handing over the lead");
    const uint64_t until = monotonic_ns() + kTimeoutNs;
    Code code = Code::no_quorum;
    while (code != Code::ok && monotonic_ns() < until) {
      code = log().hand_over(ReplicaId{2}, kTimeoutNs);
    }
    if (code != Code::ok) return fail(code, "the leader could not hand over");
    while (monotonic_ns() < until) {
      const auto point = log().read_point(ReadPath::proof, kTimeoutNs);
      if (point) return {};
      leader_->engine().poll();
    }
    return fail(Code::timed_out, "no replica leads after the lead was handed over");
  }

  Result<void> stale(Position position) {
    const Code code = log().read(position, out_);
    return code == Code::ok ? Result<void>{} : fail(code, "a read failed");
  }

  Result<void> linearizable(ReadPath path, Position position) {
    const auto point = log().read_point(path, kTimeoutNs);
    if (!point) return tl::unexpected(point.error());
    return stale(position);
  }

  Result<void> session(Position position) {
    const Code code = log().read(position, {last_, kTimeoutNs}, out_);
    return code == Code::ok ? Result<void>{} : fail(code, "a session read failed");
  }

  Result<void> next(Subscription& subscription) {
    Entry entry;
    const Code code = subscription.next(entry);
    return code == Code::ok ? Result<void>{} : fail(code, "a subscription failed");
  }

  Result<void> measure(const std::string& role) {
    // Reads all entries once, because first reads are slow. They would slow down the stale reads,
    // which come first, and which all others are compared with.
    for (uint64_t i = 0; i < kEntries; ++i) {
      if (const auto read = stale(first_ + i); !read) return read;
    }
    double floor_ns = 0;
    const auto add = [&](const std::string& name, const Way& way) -> Result<void> {
      progress_(role + ": " + name);
      auto times = time(way);
      if (!times) return tl::unexpected(times.error());
      const Percentiles latency = percentiles_of(std::move(*times));
      if (floor_ns == 0) floor_ns = latency.p50_ns;
      Json& row = ways_.emplace_back(Json{{"way", name}, {"role", role}});
      row.update(latency_json(latency, {"p90_ns", "samples"}));
      row["ratio_p50"] = latency.p50_ns / std::max(floor_ns, 1.0);
      return {};
    };
    auto done = add("stale", [&](Position p) { return stale(p); });
    if (done) done = add("session", [&](Position p) { return session(p); });
    for (const ReadPath path : {ReadPath::proof, ReadPath::leader, ReadPath::log}) {
      if (!done) break;
      done =
          add(std::string(caisson::name(path)), [&](Position p) { return linearizable(path, p); });
    }
    for (const bool speculative : {false, true}) {
      if (!done) break;
      done =
          subscribed(speculative ? "subscription, speculative" : "subscription", speculative, add);
    }
    return done;
  }

  template <class Add>
  Result<void> subscribed(const std::string& name, bool speculative, const Add& add) {
    SubscribeOptions subscribe;
    subscribe.speculative = speculative;
    std::unique_ptr<Subscription> subscription;
    // Starts again at the beginning when the end is reached.
    uint64_t taken = kEntries;
    return add(name, [&](Position) -> Result<void> {
      if (taken++ == kEntries) {
        taken = 1;
        auto opened = log().subscribe(first_, subscribe);
        if (!opened) return tl::unexpected(opened.error());
        subscription = std::move(*opened);
      }
      return next(*subscription);
    });
  }

  // Reads entries all over the log, so that the caches do not decide the result.
  Result<std::vector<uint64_t>> time(const Way& way) {
    std::vector<uint64_t> times;
    times.reserve(options_.rounds);
    uint64_t at = 0;
    for (uint64_t i = 0; i < options_.rounds + kWarmUp; ++i) {
      at = (at + 1021) % kEntries;
      const uint64_t begun = monotonic_ns();
      if (const auto done = way(first_ + at); !done) return tl::unexpected(done.error());
      const uint64_t took = monotonic_ns() - begun;
      if (i >= kWarmUp) times.push_back(took);
      if (i % 64 == 0) leader_->engine().poll();
    }
    return times;
  }

  const ReadsRunOptions& options_;
  const ShowProgress& progress_;
  std::unique_ptr<OwnLeader> leader_;
  Json ways_ = Json::array();
  std::vector<std::byte> out_;
  Position first_;
  Position last_;
};

}  // namespace

Result<Json> run_reads(const ReadsRunOptions& options, const ShowProgress& progress) {
  return ReadsMeasurement(options, progress)();
}

std::string reads_text(const Json& result) {
  return filled(result,
                "{size_bytes}, {replicas} replicas, {rounds} reads each, persistence "
                "{persistence}\n") +
         text_table(result.at("ways"), {{"", "{role}", true},
                                        {"", "{way}", true},
                                        {"p50", "{p50_ns}"},
                                        {"p99", "{p99_ns}"},
                                        {"max", "{max_ns}"},
                                        {"of a stale one", "{ratio_p50}x"}});
}

}  // namespace caisson::bench
