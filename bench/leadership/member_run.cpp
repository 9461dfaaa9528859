// SPDX-License-Identifier: BSD-3-Clause
#include "bench/leadership/member_run.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <tuple>

#include "bench/harness/own_leader.hpp"
#include "bench/harness/timing.hpp"
#include "core/log/entry_format.hpp"
#include "tools/shared/files.hpp"

namespace caisson::bench {

namespace {

// The filled part of the ring. The rest is for entries that are appended while nothing can be
// trimmed, and for the room that the engine keeps free.
constexpr uint64_t kFilledSixteenths = 10;
constexpr uint64_t kHelloNs = 10'000'000'000;
constexpr uint64_t kChangeNs = 120'000'000'000;
constexpr uint64_t kAfterNs = 10'000'000;  // a change's after-effects are counted with it
constexpr uint64_t kMemberDeliveryTimeoutMs = 60'000;
constexpr size_t kMemberSamplesMax = 1u << 24;
constexpr uint64_t kMemberStallNs = 30'000'000'000;
constexpr uint64_t kMemberTrimsPerLap = 64;
constexpr uint64_t kFillOutstandingMax = 512;

struct Change {
  uint64_t took_ns = 0;
  uint64_t stall_ns = 0;  // the longest wait of an append during the change
  uint64_t quiet_ns = 0;  // … and in the 10 ms before it
};

Percentiles percentiles_over(const Json& rows, const char* field) {
  std::vector<uint64_t> times_ns;
  for (const Json& row : rows) times_ns.push_back(row.at(field));
  return percentiles_of(std::move(times_ns));
}

class MemberMeasurement {
 public:
  MemberMeasurement(const MemberRunOptions& options, const ShowProgress& progress)
      : options_(options), progress_(progress) {}

  Result<Json> operator()() {
    Result<void> done = open();
    for (uint32_t round = 0; done && round < options_.rounds; ++round) {
      progress_("catching up an empty replica: round " + std::to_string(round + 1) + " of " +
                std::to_string(options_.rounds));
      done = catch_up();
    }
    for (uint32_t round = 0; done && round < options_.changes; ++round) {
      progress_("changing members: round " + std::to_string(round + 1) + " of " +
                std::to_string(options_.changes));
      done = come_and_go();
    }
    return done.and_then([&] { return save(result()); });
  }

 private:
  Result<void> open() {
    progress_("starting " + std::to_string(options_.replicas + 1) + " replicas");
    auto leader = OwnLeader::open({.directory = options_.directory,
                                   .name = "member",
                                   .replicas = options_.replicas,
                                   .spares = 1,
                                   .ring_bytes = options_.ring_bytes});
    if (!leader) return tl::unexpected(leader.error());
    leader_ = std::move(*leader);
    spare_ = leader_->layout().replicas.back().id;
    // Filling may overshoot by what is outstanding.
    const uint64_t sixteenth = options_.ring_bytes / 16;
    const auto outstanding = static_cast<uint32_t>(std::clamp<uint64_t>(
        sixteenth / log::entry_bytes(options_.payload_bytes), 2, kFillOutstandingMax));
    return leader_
        ->load({.payload_bytes = options_.payload_bytes,
                .inflight = outstanding,
                .trims_per_lap = kMemberTrimsPerLap,
                .kept_bytes = sixteenth * kFilledSixteenths,
                .stall_ns = kMemberStallNs})
        .map([&](Load load) { load_.emplace(std::move(load)); });
  }

  // Both return the longest latency.
  Result<uint64_t> append_until(const std::function<bool()>& done, Samples* samples, bool trims) {
    return load_->run_steady({options_.appends_per_s, kChangeNs, trims}, done, samples);
  }
  Result<uint64_t> append_for(uint64_t span_ns, Samples* samples, bool trims) {
    const uint64_t end_ns = monotonic_ns() + span_ns;
    return load_->run_steady(
        {options_.appends_per_s, span_ns + kMemberStallNs, trims},
        [end_ns] { return monotonic_ns() >= end_ns; }, samples);
  }

  // Repeats the request until the leader accepts it, because a replica that has just started has
  // not sent `Hello` yet.
  Result<uint64_t> ask(const MemberChange& change) {
    const uint64_t until = monotonic_ns() + kHelloNs;
    for (;;) {
      const uint64_t begun_ns = monotonic_ns();
      const Code code = leader_->log().change_members(change, 0);
      if (code == Code::ok || code == Code::timed_out) return monotonic_ns() - begun_ns;
      const bool patient = code == Code::not_found || code == Code::again;
      if (!patient || monotonic_ns() >= until) {
        return fail(code, "the change of members ended with '" + std::string(name(code)) + "'");
      }
      if (const auto passed = append_for(1'000'000, nullptr, false); !passed) {
        return tl::unexpected(passed.error());
      }
    }
  }

  // Returns the longest wait of an append from the request until shortly after `done`, and the
  // longest one in the 10 ms before the request. The second one shows the machine without any
  // change.
  Result<Change> change(const MemberChange& asked, Samples* samples,
                        const std::function<bool(const Members&)>& done) {
    const auto before = append_for(kAfterNs, nullptr, samples == nullptr);
    if (!before) return tl::unexpected(before.error());
    const auto call_ns = ask(asked);
    if (!call_ns) return tl::unexpected(call_ns.error());
    const uint64_t begun_ns = monotonic_ns() - *call_ns;
    const auto longest =
        append_until([&] { return done(leader_->log().members()); }, samples, samples == nullptr);
    if (!longest) return tl::unexpected(longest.error());
    const uint64_t took_ns = monotonic_ns() - begun_ns;
    const auto after = append_for(kAfterNs, samples, samples == nullptr);
    if (!after) return tl::unexpected(after.error());
    return Change{took_ns, std::max({*longest, *after, *call_ns}), *before};
  }

  Result<void> dismiss() {
    MemberChange out;
    out.remove = just(spare_);
    const auto gone = change(out, nullptr, [&](const Members& members) {
      return members.settled() && !members.voters.has(spare_);
    });
    if (!gone) return tl::unexpected(gone.error());
    return {};
  }

  Result<void> catch_up() {
    if (const auto renewed = leader_->renew(spare_); !renewed) return renewed;
    if (const auto filled = load_->fill(); !filled) return filled;
    const auto delivered =
        leader_->await_delivery(leader_->log().marks().committed, kMemberDeliveryTimeoutMs);
    if (!delivered) return tl::unexpected(delivered.error());
    const auto quiet_ns = ns_of(options_.seconds);
    if (const auto quiet = append_for(quiet_ns, &quiet_, true); !quiet) {
      return tl::unexpected(quiet.error());
    }
    MemberChange in;
    in.add = just(spare_);
    uint64_t bytes = 0;
    const auto joined = change(in, &catching_up_, [&](const Members& members) {
      if (!members.voters.has(spare_)) return false;
      bytes = load_->held_bytes();
      return true;
    });
    if (!joined) return tl::unexpected(joined.error());
    catch_up_rates_.push_back(
        ratio_of(1e9 * static_cast<double>(bytes), static_cast<double>(joined->took_ns)));
    catch_ups_.push_back({{"bytes", bytes},
                          {"took_ns", joined->took_ns},
                          {"bytes_per_s", catch_up_rates_.back()},
                          {"longest_append_ns", joined->stall_ns}});
    const auto settled =
        append_until([&] { return leader_->log().members().settled(); }, nullptr, true);
    if (!settled) return tl::unexpected(settled.error());
    return dismiss();
  }

  Result<void> come_and_go() {
    MemberChange voter, learner, out;
    voter.add = learner.learn = out.remove = just(spare_);
    const auto in_set = [this](ReplicaSet Members::*set, bool in) {
      return [this, set, in](const Members& members) {
        return members.settled() && (members.*set).has(spare_) == in;
      };
    };
    const std::tuple<const char*, MemberChange, std::function<bool(const Members&)>> steps[] = {
        {"add voter", voter, in_set(&Members::voters, true)},
        {"remove voter", out, in_set(&Members::voters, false)},
        {"add learner", learner, in_set(&Members::learners, true)},
        {"remove learner", out, in_set(&Members::learners, false)}};
    for (const auto& [what, asked, done] : steps) {
      const auto changed = change(asked, nullptr, done);
      if (!changed) return tl::unexpected(changed.error());
      changes_.push_back({{"what", what},
                          {"took_ns", changed->took_ns},
                          {"stall_ns", changed->stall_ns},
                          {"quiet_ns", changed->quiet_ns}});
    }
    return {};
  }

  Json result() const {
    const Percentiles quiet = quiet_.percentiles(), catching_up = catching_up_.percentiles();
    const Percentiles stall = percentiles_over(changes_, "stall_ns");
    const Percentiles quiet_stall = percentiles_over(changes_, "quiet_ns");
    return {
        {"ok", true},
        {"benchmark", "member"},
        {"size_bytes", options_.payload_bytes},
        {"replicas", options_.replicas},
        {"appends_per_s", options_.appends_per_s},
        {"ring_bytes", options_.ring_bytes},
        {"fabric", "shm"},
        {"persistence", config::name(leader_->layout().persistence)},
        {"cpu", processor_name()},
        {"leader_core", leader_->leader_core()},
        {"quiet", latency_json(quiet, {"p90_ns", "p999_ns", "samples"})},
        {"catching_up", latency_json(catching_up, {"p90_ns", "p999_ns", "samples"})},
        {"ratio_p50", ratio_of(catching_up.p50_ns, quiet.p50_ns)},
        {"ratio_p99", ratio_of(catching_up.p99_ns, quiet.p99_ns)},
        {"catch_up_bytes_per_s", median(catch_up_rates_)},
        {"catch_ups", catch_ups_},
        {"stall_p50_ns", stall.p50_ns},
        {"stall_max_ns", stall.max_ns},
        {"quiet_stall_p50_ns", quiet_stall.p50_ns},
        {"quiet_stall_max_ns", quiet_stall.max_ns},
        {"changes", changes_},
        {"appended", load_->appended()},
        {"what",
         "appends, one outstanding, each timed from when it was due; a memory that was destroyed "
         "is caught up from the leader's ring; then a voter and a learner come and go"},
        {"samples_path", options_.samples.string()}};
  }

  Result<Json> save(const Json& result) const {
    const std::filesystem::path& to = options_.samples;
    return tools::make_directories(to)
        .and_then([&] { return quiet_.save(to / "member-quiet.u32"); })
        .and_then([&] { return catching_up_.save(to / "member-catching-up.u32"); })
        .and_then([&] { return tools::write_text(to / "member.json", result.dump(2) + "\n"); })
        .map([&] { return result; });
  }

  const MemberRunOptions& options_;
  const ShowProgress& progress_;
  Samples quiet_{kMemberSamplesMax};
  Samples catching_up_{kMemberSamplesMax};
  std::vector<double> catch_up_rates_;
  Json catch_ups_ = Json::array();
  Json changes_ = Json::array();
  std::unique_ptr<OwnLeader> leader_;
  std::optional<Load> load_;
  ReplicaId spare_;
};

}  // namespace

Result<Json> run_member(const MemberRunOptions& options, const ShowProgress& progress) {
  return MemberMeasurement(options, progress)();
}

std::string member_text(const Json& result) {
  Json phases{result.at("quiet"), result.at("catching_up")};
  phases[0]["name"] = "quiet";
  phases[1]["name"] = "catching up";
  std::string text =
      filled(result,
             "{size_bytes}, 1 outstanding, {replicas} replicas, ring {ring_bytes}, persistence "
             "{persistence}\n") +
      text_table(phases, {{"", "{name}", true},
                          {"p50", "{p50_ns}"},
                          {"p99", "{p99_ns}"},
                          {"p99.9", "{p999_ns}"},
                          {"max", "{max_ns}"}}) +
      filled(result,
             "  catching up at {catch_up_bytes_per_s}: p50 {ratio_p50}x, p99 {ratio_p99}x\n");
  if (result.at("changes").empty()) return text;
  return text + filled(result,
                       "  the longest append in a change of members: p50 {stall_p50_ns}, worst "
                       "{stall_max_ns}\n"
                       "  in the 10 ms before each change: p50 {quiet_stall_p50_ns}, worst "
                       "{quiet_stall_max_ns}\n");
}

}  // namespace caisson::bench
