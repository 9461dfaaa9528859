// SPDX-License-Identifier: BSD-3-Clause
#include "bench/agents/logs_trials.hpp"

#include <algorithm>
#include <future>
#include <thread>

#include "base/clock.hpp"
#include "base/text.hpp"
#include "bench/harness/append_load.hpp"

namespace caisson::bench::agents {

namespace {

using OfEachLog = std::vector<uint64_t>;

constexpr uint64_t kSettlingPatiences = 10;  // an election at the start may wait for a suspicion

void raise_to(OfEachLog& highest, const Json& more) {
  for (size_t i = 0; i < highest.size(); ++i)
    highest[i] = std::max(highest[i], more.at(i).get<uint64_t>());
}

class WholeNodes {
 public:
  WholeNodes(const std::vector<Agent>& agents, const LogsPlan& plan)
      : agents_(agents), plan_(plan), compared_(plan.logs) {
    ask_all("start");
  }

  std::vector<Json> ask_all(std::string_view step, const Json& question = Json::object()) const {
    std::vector<std::future<Json>> asked(agents_.size());
    for (size_t i = 0; i < agents_.size(); ++i)
      asked[i] = std::async(std::launch::async, [&, i] { return agents_[i](step, question); });
    std::vector<Json> answers(asked.size());
    std::ranges::transform(asked, answers.begin(), [](auto& one) { return one.get(); });
    return answers;
  }

  Json measure(const Json& point) const {
    OfEachLog leaders(plan_.logs);
    for (size_t i = 0; i < plan_.logs; ++i) leaders[i] = 1 + i % agents_.size();
    await(
        "the logs find no steady leaders: raise --round-trip-us as 'caisson bench qualify' advises",
        kSettlingPatiences, [&] { return arranged(leaders); });
    Json sum = Json::object(), logs = Json::array();
    const std::vector<Json> answers = ask_all("measure", point);
    for (size_t host = 0; host < answers.size(); ++host) {
      for (Json log : answers[host].at("logs")) {
        sum["per_s"] = sum.value("per_s", 0.0) + log.value("per_s", 0.0);
        for (const char* key : {"p50_ns", "p99_ns", "max_ns"})
          sum[key] = std::max(sum.value(key, 0.0), log.value(key, 0.0));
        log["leader"] = agents_[host].name;
        logs.push_back(std::move(log));
      }
    }
    require(logs.size() == plan_.logs, "a log has lost its leader");
    sum["logs"] = logs;
    return sum;
  }

  // Returns the time until every log has acknowledged an append of another host.
  uint64_t fail_over(size_t host, const char* fault, const char* cure) const {
    const Agent& leader = agents_[host];
    ask_all("trickle");
    OfEachLog before, after(plan_.logs);
    await(leader.name + " does not become the steady leader of all logs", kSettlingPatiences, [&] {
      if (!arranged(OfEachLog(plan_.logs, host + 1))) return false;
      before = leader("serving").at("terms").get<OfEachLog>();
      return std::ranges::count(before, 0U) == 0;
    });
    const uint64_t since_ns = monotonic_ns();
    leader(fault);
    await(formatted("a log takes no appends after a {} of {}", fault, leader.name), 2, [&] {
      for (const Agent& other : agents_) {
        if (&other != &leader) raise_to(after, other("serving").at("terms"));
      }
      return std::ranges::equal(after, before, std::greater{});
    });
    const uint64_t ns = monotonic_ns() - since_ns;
    leader(cure);
    return ns;
  }

  // Returns the number of acknowledged entries that it has found.
  uint64_t compare() {
    const OfEachLog from = compared_;
    for (const Json& answer : ask_all("ends")) raise_to(compared_, answer.at("ends"));
    const std::vector<Json> answers = ask_all("compare", {{"from", from}, {"through", compared_}});
    uint64_t entries = 0;
    for (const Json& answer : answers) {
      expect(answer.at("lost") == 0, "an acknowledged entry is lost");
      expect(answer.at("checksum") == answers.front().at("checksum"), "the replicas differ");
      entries += answer.at("kept").get<uint64_t>();
    }
    return entries;
  }

 private:
  bool arranged(const OfEachLog& leaders) const {
    size_t led = 0;
    for (const Agent& agent : agents_)
      led += agent("arrange", {{"leaders", leaders}}).at("led").get<size_t>();
    return led == plan_.logs;
  }

  void await(const std::string& otherwise, uint64_t patiences,
             const std::function<bool()>& done) const {
    const uint64_t until_ns = monotonic_ns() + patiences * patience_ns(plan_.round_trip_us);
    while (!done()) {
      require(monotonic_ns() < until_ns, otherwise);
      std::this_thread::sleep_for(std::chrono::microseconds(plan_.round_trip_us / 2));
    }
  }

  const std::vector<Agent>& agents_;
  const LogsPlan plan_;
  OfEachLog compared_;
};

}  // namespace

Json measure_spread(const std::vector<Agent>& agents, const LogsPlan& plan, const Json& points) {
  const WholeNodes nodes(agents, plan);
  Json measured = Json::array();
  for (Json point : points) {
    Json full = nodes.measure(point);
    point["seconds"] = point.value("seconds", 0.0) * kOfferedShareOfTime;
    for (const double percent : point.at("offered").get<std::vector<double>>()) {
      const double per_s = full.value("per_s", 0.0) * percent / 100;
      point["per_s"] = per_s / static_cast<double>(plan.logs);
      Json part = nodes.measure(point);
      part.erase("logs");
      part.update({{"percent", percent}, {"offered_per_s", per_s}});
      full["offered"].push_back(part);
    }
    measured.push_back(full);
  }
  return measured;
}

Json check_failover(const std::vector<Agent>& agents, const LogsPlan& plan, uint64_t rounds) try {
  WholeNodes nodes(agents, plan);
  std::vector<uint64_t> kills_ns, pauses_ns;
  uint64_t entries = 0;
  for (uint64_t round = 0; round < rounds; ++round) {
    pauses_ns.push_back(nodes.fail_over(round % agents.size(), "pause", "resume"));
    entries += nodes.compare();
    kills_ns.push_back(nodes.fail_over(round % agents.size(), "kill", "start"));
    entries += nodes.compare();
  }
  return {{"passed", true},
          {"logs", plan.logs},
          {"rounds", rounds},
          {"kill", latency_json(percentiles_of(kills_ns))},
          {"pause", latency_json(percentiles_of(pauses_ns))},
          {"compared_entries", entries}};
} catch (const Finding& fault) {
  return {{"passed", false},
          {"found", fault.what()},
          {"cure", "do not run caisson on these hosts, and report this result with their logs"}};
} catch (const std::exception& trouble) {
  return {{"passed", false},
          {"found", trouble.what()},
          {"cure",
           "read the logs of the hosts beside the result. If they show no leader, or one election "
           "after another, raise --round-trip-us"}};
}

}  // namespace caisson::bench::agents
