// SPDX-License-Identifier: BSD-3-Clause
#include "bench/agents/logs_node.hpp"
#include "bench/agents/logs_trials.hpp"
#include "tests/qualify/mock_hosts.hpp"

namespace caisson::bench::agents {
namespace {

// In one process, the loss of the adapter stands in for both signals.
class QualifyFailover : public MockHosts {
 protected:
  static constexpr size_t kLogs = 2;
  using Meddle =
      std::function<void(const EngineOptions& node, const std::string& step, Json& answer)>;

  Json check(const Meddle& meddle) {
    std::vector<Agent> agents;
    for (uint8_t id = 1; id <= kReplicas; ++id) {
      agents.push_back({"host", [&, node = make_node(id, PersistenceMode::emulated, kLogs)](
                                    const Json& question) {
                          Json answer = take_step(node, question);
                          meddle(node, question.at("ask"), answer);
                          return answer;
                        }});
    }
    return check_failover(agents, {kLogs, 1000}, 1);
  }

 private:
  Json take_step(const EngineOptions& options, const Json& question) {
    std::unique_ptr<LogsNode>& node = nodes_.at(options.replica.value - 1U);
    const std::string step = question.at("ask");
    if (step == "kill" || step == "pause") {
      caisson_mock_unplug(options.verbs.device.c_str());
      if (step == "kill") node.reset();
    } else if (step == "start" || step == "resume") {
      caisson_mock_plug(options.verbs.device.c_str());
      if (step == "start") node = std::make_unique<LogsNode>(options);
    } else {
      return node->answer(question);
    }
    return {};
  }

  std::array<std::unique_ptr<LogsNode>, kReplicas> nodes_;
};

TEST_F(QualifyFailover, SoundAdaptersPass) {
  const Json result = check([](auto&&...) {});
  ASSERT_THAT(result, Passes()) << result.dump();
  EXPECT_GE(result.at("compared_entries"), 3 * kLogs);
}

TEST_F(QualifyFailover, AdaptersThatMakeNoMoreConnectionsFail) {
  const Json result = check([](const auto&, const auto& step, Json&) {
    if (step == "pause") caisson_mock_break(Fault::no_connections);
  });
  EXPECT_THAT(result, Finds("takes no appends after a pause")) << result.dump();
}

TEST_F(QualifyFailover, AcknowledgedEntryThatTheLogLacksFails) {
  const Json result = check([](const EngineOptions& node, const auto& step, Json&) {
    if (step == "pause") std::ofstream(node.directory + "/receipts", std::ios::app) << "1 3 77\n";
  });
  EXPECT_THAT(result, Finds("an acknowledged entry is lost")) << result.dump();
}

TEST_F(QualifyFailover, ReplicaThatDiffersFails) {
  const Json result = check([](const EngineOptions& node, const auto& step, Json& answer) {
    if (step == "compare" && node.replica.value == 3) answer["checksum"] = 0;
  });
  EXPECT_THAT(result, Finds("the replicas differ")) << result.dump();
}

}  // namespace
}  // namespace caisson::bench::agents
