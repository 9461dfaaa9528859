// SPDX-License-Identifier: BSD-3-Clause
#include "bench/agents/pair_checks.hpp"

#include <algorithm>
#include <cmath>
#include <random>

#include "base/clock.hpp"
#include "base/text.hpp"
#include "bench/harness/samples.hpp"

namespace caisson::bench::agents {

namespace {

constexpr unsigned kCheckOffsetBits = 48;  // no check writes more bytes
constexpr uint64_t kSmallBytes = 128, kLargeBytes = 65'536;
constexpr uint64_t kTimedSeals = 9;
constexpr uint64_t kGrantsAgain = 4;
constexpr uint64_t kStreamNs = 200'000'000;
constexpr uint64_t kGivesUpWithinNs =
    30'000'000'000;                       // beyond the patience; adapters raise short timeouts
constexpr double kRoundTripsOfASeal = 5;  // then it is repeated

class PairChecks {
 public:
  PairChecks(const std::vector<Agent>& agents, const PairPlan& plan)
      : plan_(plan),
        writer_(agents.at(plan.writer)),
        target_(agents.at(plan.target)),
        from_((plan.serial + 1) << kCheckOffsetBits) {}

  Json path() {
    Json figures = open();
    steps(4, kLargeBytes);
    return figures;
  }

  Json fencing() {
    open();
    std::minstd_rand chance;
    uint64_t bytes = 0;
    for (uint64_t round = 0; round < plan_.rounds; ++round) {
      attach();
      writer_("stream");
      target_("revoke", {{"after", from_ + (1 + chance() % (kStreamWindowBytes / kSmallBytes)) *
                                               kSmallBytes}});
      const Json written = finish(grace_ns());
      const Json ring = target_("inspect", written);
      expect(!ring.at("changed").get<bool>(), "the ring has changed after a revocation");
      expect(ring.at("whole").get<bool>(), "the ring lacks a batch that has counted");
      bytes += written.at("bytes").get<uint64_t>();
    }
    return {{"revocations", plan_.rounds}, {"counted_bytes", bytes}};
  }

  // The writer misses the end of its grant, and sends while later queue pairs come and go.
  Json stale_writers() {
    open();
    const uint64_t rounds = (plan_.rounds + 9) / 10;
    const auto expect_no_change = [&] {
      expect(!target_("inspect", {{"from", from_}, {"counted", from_}}).at("changed").get<bool>(),
             "an old connection has written under a later grant");
    };
    for (uint64_t round = 0; round < rounds; ++round) {
      attach();
      target_("revoke");
      target_("grant");
      writer_("stream");
      for (uint64_t again = 1; again < kGrantsAgain; ++again) {
        expect_no_change();
        target_("grant");
      }
      expect(finish(grace_ns()).at("bytes") == 0, "a batch of an old connection has counted");
      expect_no_change();
    }
    return {{"grants", rounds * kGrantsAgain}};
  }

  Json ordering() {
    for (const bool relaxed : {false, true}) {
      if (relaxed) cure = "the strict order has passed: leave verbs.relaxed_ordering off";
      for (const bool marks : {true, false}) {
        open({{"relaxed_ordering", relaxed}, {"marks", marks}});
        steps(plan_.rounds, kLargeBytes);
      }
    }
    return {{"batches", 4 * plan_.rounds}};
  }

  Json sleep() {
    open();
    const Json woken = steps(10 * plan_.rounds, kSmallBytes, true).at("woken");
    cure = "repeat the command with more --rounds, on idle hosts";
    expect(woken != 0, "the target never slept, so nothing is known");
    return {{"batches", 10 * plan_.rounds}, {"woken", woken}};
  }

  Json times() {
    open();
    Json figures{{"commands_ns", target_("commands")}};
    std::vector<uint64_t> seals_ns, messages_ns;
    for (uint64_t round = 0; round < kTimedSeals; ++round) {
      const uint64_t granted_ns = attach();
      seals_ns.push_back(granted_ns + target_("revoke").at("ns").get<uint64_t>());
      const uint64_t since_ns = monotonic_ns();
      target_("ping");
      messages_ns.push_back(monotonic_ns() - since_ns);
      writer_("stream");
      const bool last = round + 1 == kTimedSeals;
      const Json written = finish(last ? kGivesUpWithinNs + patience_ns(plan_.round_trip_us) : 0);
      expect(!last || written.at("fenced").get<bool>(), "a writer without answers never gives up");
      figures["timeout_ns"] = written.at("ns");
    }
    const double seal_ns = percentiles_of(seals_ns).p50_ns,
                 message_ns = percentiles_of(messages_ns).p50_ns;
    figures.update({{"seal_ns", seal_ns}, {"message_ns", message_ns}});
    figures["post_singly"] = compare(
        "post_singly", [&] { return steps(plan_.rounds, kSmallBytes).at("p50_ns").get<double>(); });
    figures["relaxed_ordering"] = compare("relaxed_ordering", [&] { return ns_per_mebibyte(); });
    const double needed_ns = std::max(
        {seal_ns / kRoundTripsOfASeal, message_ns, figures["post_singly"].value("off_ns", 0.0)});
    figures["needs_round_trip_us"] = std::ceil(needed_ns / 1000);
    if (needed_ns > static_cast<double>(plan_.round_trip_us) * 1000) {
      figures["found"] =
          formatted("round_trip_us = {} is too short for these hosts", plan_.round_trip_us);
      cure = "repeat the command with the advised --round-trip-us";
    }
    return figures;
  }

  std::string cure =
      "do not run caisson over these adapters: update their firmware and driver, or use fabric = "
      "\"tcp\"";

 private:
  // Long enough for a repetition of lost packets.
  uint64_t grace_ns() const { return 20'000 * plan_.round_trip_us; }

  Json open(Json settings = Json::object()) {
    settings["peer"] = plan_.target + 1;
    writer_("open", settings);
    settings["peer"] = plan_.writer + 1;
    return target_("open", settings);
  }

  // Returns the time that both ends took. Halves that connect only once have to meet anew.
  uint64_t attach() {
    const uint64_t until_ns = monotonic_ns() + patience_ns(plan_.round_trip_us);
    for (Json theirs = Json::object();;) {
      const Json ours = writer_("meet", theirs);
      theirs = target_("meet", ours);
      if (ours.at("connected").get<bool>() && theirs.at("connected").get<bool>()) break;
      require(monotonic_ns() < until_ns, "the adapters do not connect");
    }
    Json grant = target_("grant");
    grant["from"] = from_;
    return grant.at("ns").get<uint64_t>() + writer_("attach", grant).at("ns").get<uint64_t>();
  }

  Json finish(uint64_t grace_ns) {
    Json written = writer_("finish", {{"grace_ns", grace_ns}});
    written.update({{"from", from_}, {"bytes", written.at("counted").get<uint64_t>() - from_}});
    from_ = (written.at("end").get<uint64_t>() / kQualifyRingBytes + 1) * kQualifyRingBytes;
    return written;
  }

  Json steps(uint64_t count, uint64_t bytes_max, bool sleeps = false) {
    attach();
    const Json shape{
        {"from", from_}, {"count", count}, {"bytes_max", bytes_max}, {"sleeps", sleeps}};
    writer_("send_steps", shape);
    Json figures = target_("take_steps", shape);
    expect(!figures.contains("found"), figures.value("found", ""));
    figures.update(finish(patience_ns(plan_.round_trip_us)));
    return figures;
  }

  double ns_per_mebibyte() {
    attach();
    writer_("stream");
    target_("revoke", {{"after", from_ + 2 * kStreamWindowBytes}, {"ns", kStreamNs}});
    const Json written = finish(0);
    return written.value("ns", 0.0) / written.value("bytes", 0.0) * (1 << 20);
  }

  // A setting helps if each of its runs is clearly faster than each run without it.
  Json compare(const char* setting, const std::function<double()>& time_ns) {
    constexpr double kClearly = 0.95;
    std::array<std::vector<uint64_t>, 2> runs_ns;
    for (const bool set : {false, true, true, false, false, true}) {
      open({{setting, set}});
      runs_ns[set ? 1 : 0].push_back(static_cast<uint64_t>(time_ns()));
    }
    const Percentiles off = percentiles_of(runs_ns[0]), on = percentiles_of(runs_ns[1]);
    return {
        {"off_ns", off.p50_ns}, {"on_ns", on.p50_ns}, {"helps", on.max_ns < kClearly * off.min_ns}};
  }

  const PairPlan plan_;
  const Agent& writer_;
  const Agent& target_;
  uint64_t from_;  // of the next grant
};

}  // namespace

Json check_pair(const std::vector<Agent>& agents, const PairPlan& plan, std::string_view check) {
  constexpr std::array<Json (PairChecks::*)(), kPairChecks.size()> kRuns{
      &PairChecks::path,     &PairChecks::fencing, &PairChecks::stale_writers,
      &PairChecks::ordering, &PairChecks::sleep,   &PairChecks::times};
  const auto run =
      kRuns.at(static_cast<size_t>(std::ranges::find(kPairChecks, check) - kPairChecks.begin()));
  PairChecks pair(agents, plan);
  Json result;
  try {
    result = (pair.*run)();
  } catch (const Finding& fault) {
    result = {{"found", fault.what()}};
  } catch (const std::exception& trouble) {
    result = {{"found", trouble.what()}};
    pair.cure =
        "check the addresses, the MTU of hosts and switches, and the firewall (UDP port 4791). On "
        "slow or busy hosts, raise --round-trip-us";
  }
  result["passed"] = !result.contains("found");
  if (result.contains("found")) result["cure"] = pair.cure;
  return result;
}

}  // namespace caisson::bench::agents
