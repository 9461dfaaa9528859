// SPDX-License-Identifier: BSD-3-Clause
#include "bench/costs/features_run.hpp"

#include <algorithm>
#include <array>
#include <memory>

#include "bench/harness/own_leader.hpp"
#include "bench/harness/timing.hpp"
#include "core/engine/engine_impl.hpp"
#include "core/engine/logs/hosted_log.hpp"
#include "core/engine/poller/poller.hpp"
#include "core/log/entry_format.hpp"

namespace caisson::bench {

namespace {

constexpr uint64_t kFeatureSliceNs = 10'000'000;
constexpr uint64_t kWarmUpRounds = 5;
constexpr uint64_t kClient = 77;
constexpr uint64_t kOpenTag = UINT64_MAX;

struct FeatureSet {
  std::string name;
  bool identified = false;  // client, incarnation and sequence, each checked; else client 0
  Durability durability = Durability::volatile_;
  bool in_view = false;         // only if a certain view is in force
  std::vector<double> rates{};  // appends a second, of every slice
};

// Appends to the replica directly, because every append through the API has an identity.
class FeaturesMeasurement {
 public:
  FeaturesMeasurement(const FeaturesRunOptions& options, const ShowProgress& progress)
      : options_(options),
        progress_(progress),
        entry_bytes_(log::entry_bytes(options.payload_bytes)),
        payload_(std::max<uint64_t>(options.payload_bytes, sizeof(uint64_t))) {}

  Result<Json> operator()() {
    Result<void> done = open();
    for (uint64_t round = 0; done && round < kWarmUpRounds; ++round) done = play(false);
    const uint64_t until = monotonic_ns() + ns_of(options_.seconds);
    const uint64_t before = appended_;
    const uint64_t since = ticks();
    while (done && monotonic_ns() < until) {
      progress_("round " + std::to_string(sets_.front().rates.size() + 1));
      done = play(true);
    }
    if (!done) return tl::unexpected(done.error());
    count_verified({since, appended_ - before, last_});
    return result();
  }

 private:
  replication::Replica& replica() { return log_->replica(); }

  Result<void> open() {
    progress_("starting " + std::to_string(options_.replicas) + " replicas");
    auto leader = OwnLeader::open({.directory = options_.directory,
                                   .name = "features",
                                   .replicas = options_.replicas,
                                   .ring_bytes = options_.ring_bytes});
    if (!leader) return tl::unexpected(leader.error());
    leader_ = std::move(*leader);
    log_ = &engine::EngineAccess::of(leader_->engine()).logs().find(leader_->log().name())->log;
    const uint64_t until = monotonic_ns() + kStallNs;
    Code code = replica().open_stream({kClient, false, 0, 0}, kOpenTag);
    outstanding_ = 1;
    while (code == Code::ok && outstanding_ > 0 && monotonic_ns() < until) code = take();
    if (code != Code::ok || outstanding_ > 0) return fail(code, "no stream could be opened");
    incarnation_ = replica().opened_stream(kClient).incarnation;
    return {};
  }

  // Runs one slice of each set of features, forwards and backwards in turn, so that a drift in the
  // machine's speed affects all sets alike.
  Result<void> play(bool counts) {
    backwards_ = !backwards_;
    const size_t count = sets_.size();
    for (size_t i = 0; i < count; ++i) {
      FeatureSet& set = sets_[backwards_ ? count - 1 - i : i];
      const auto rate = slice(set);
      if (!rate) return tl::unexpected(rate.error());
      if (counts) set.rates.push_back(*rate);
      leader_->engine().poll();  // all appends are resolved, so it takes none of their completions
    }
    return {};
  }

  // The followers verify the entries of a slice during later ones. Every slice therefore bears its
  // share of the wait for them at the end.
  void count_verified(const Acknowledged& acknowledged) {
    const double per_s = static_cast<double>(acknowledged.entries) * 1e9 * ticks_per_ns() /
                         static_cast<double>(ticks() - acknowledged.since_ticks);
    const double share =
        await_verified(leader_->log(), leader_->inline_engine(), acknowledged).per_s() / per_s;
    for (FeatureSet& set : sets_) {
      for (double& rate : set.rates) rate *= share;
    }
  }

  Code take() {
    replica().poll(log_->poller().look_at_clock());
    const size_t taken = replica().take_resolutions(resolutions_);
    for (size_t i = 0; i < taken; ++i) {
      if (resolutions_[i].code != Code::ok) return resolutions_[i].code;
      outstanding_ -= resolutions_[i].count;
      last_ = resolutions_[i].position + (resolutions_[i].count - 1);
    }
    return Code::ok;
  }

  // `starved`: nothing is outstanding and there is no room, because an earlier trim was held, or
  // has to be repeated.
  void trim_if_due(bool starved) {
    if (appended_ < trim_at_ && !starved) return;
    trim_at_ = appended_ + options_.ring_bytes / kTrimsPerLap / entry_bytes_;
    const uint64_t kept = options_.ring_bytes * kKeptEighths / 8 / entry_bytes_;
    if (last_.value > kept) (void)replica().trim(Position{last_.value - kept}, nullptr);
  }

  Code submit(const FeatureSet& set) {
    replication::Submission submission;
    if (set.identified) submission.identity = {kClient, incarnation_, sequence_ + 1};
    const replication::Payload payload{payload_.data(), options_.payload_bytes};
    submission.payloads = {&payload, 1};
    submission.level = set.durability;
    submission.tag = appended_;
    if (set.in_view) submission.view = view_;
    const Code code = replica().submit(submission).code;
    if (code == Code::ok) {
      sequence_ += set.identified;
      ++outstanding_;
      ++appended_;
    }
    return code;
  }

  // Returns appends a second.
  Result<double> slice(const FeatureSet& set) {
    view_ = leader_->log().members().view;
    const uint64_t before = appended_;
    const uint64_t begun_ns = monotonic_ns();
    const uint64_t until = ticks() + ticks_of(kFeatureSliceNs);
    uint64_t moved = __rdtsc();
    for (bool more = true; more || outstanding_ > 0;) {
      Code code = Code::ok;
      while (more && outstanding_ < options_.inflight && code == Code::ok) code = submit(set);
      const bool refused = code == Code::again;
      const uint64_t waiting = outstanding_;
      if (code == Code::ok || code == Code::again) code = take();
      if (code != Code::ok) {
        return fail(code, "an append ended with '" + std::string(name(code)) + "'");
      }
      trim_if_due(refused && outstanding_ == 0);
      const uint64_t now = __rdtsc();
      if (outstanding_ < waiting) moved = now;
      if (now - moved > ticks_of(kStallNs)) {
        return fail(Code::timed_out, "nothing was acknowledged for 5 s");
      }
      more = more && now < until;
    }
    // At `volatile`, no append waits for the other replicas. The work that remains for them still
    // counts.
    while (replica().log().committed() < last_) {
      if (const Code code = take(); code != Code::ok) return fail(code, "the lead was lost");
      if (__rdtsc() - moved > ticks_of(kStallNs)) {
        return fail(Code::timed_out, "nothing was committed for 5 s");
      }
    }
    return static_cast<double>(appended_ - before) /
           static_cast<double>(monotonic_ns() - begun_ns) * 1e9;
  }

  Json result() const {
    const std::vector<double>& plain = sets_.front().rates;
    Json sets = Json::array();
    for (const FeatureSet& set : sets_) {
      sets.push_back({{"name", set.name},
                      {"identified", set.identified},
                      {"durability", name(set.durability)},
                      {"in_view", set.in_view},
                      {"appends_per_s", median(set.rates)},
                      {"ratio", ratio_of(median(set.rates), median(plain))},
                      {"slices", set.rates}});
    }
    std::vector<double> costs(plain.size());
    for (size_t i = 0; i < costs.size(); ++i) costs[i] = 1 - sets_.back().rates[i] / plain[i];
    return {{"ok", true},
            {"benchmark", "features"},
            {"size_bytes", options_.payload_bytes},
            {"replicas", options_.replicas},
            {"inflight", options_.inflight},
            {"ring_bytes", options_.ring_bytes},
            {"fabric", "shm"},
            {"persistence", config::name(leader_->layout().persistence)},
            {"cpu", processor_name()},
            {"cost", median(costs)},
            {"sets", sets},
            {"what",
             "appends handed to one leader, in slices of 10 ms that take turns; cost: 1 minus the "
             "rate with everything over that with nothing, the median of all rounds"}};
  }

  const FeaturesRunOptions& options_;
  const ShowProgress& progress_;
  const uint64_t entry_bytes_;
  std::vector<FeatureSet> sets_{{"none", false, Durability::volatile_, false},
                                {"deduplication", true, Durability::volatile_, false},
                                {"persisted", false, Durability::persisted, false},
                                {"view", false, Durability::volatile_, true},
                                {"all", true, Durability::persisted, true}};
  std::unique_ptr<OwnLeader> leader_;
  engine::LogImpl* log_ = nullptr;
  std::vector<std::byte> payload_;
  std::array<replication::Resolution, 256> resolutions_{};
  uint64_t outstanding_ = 0;
  uint64_t appended_ = 0;
  uint64_t trim_at_ = 0;
  uint32_t incarnation_ = 0;
  uint64_t sequence_ = 0;
  View view_;
  Position last_;
  bool backwards_ = false;
};

}  // namespace

Result<Json> run_features(const FeaturesRunOptions& options, const ShowProgress& progress) {
  return FeaturesMeasurement(options, progress)();
}

std::string features_text(const Json& result) {
  return filled(result,
                "{size_bytes}, {replicas} replicas, {inflight} outstanding, persistence "
                "{persistence}\n") +
         text_table(
             result.at("sets"),
             {{"", "{name}", true}, {"appends/s", "{appends_per_s}"}, {"of none", "{ratio %}"}}) +
         filled(result, "  all of them cost {cost %} of the throughput\n");
}

}  // namespace caisson::bench
