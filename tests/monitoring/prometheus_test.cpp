// SPDX-License-Identifier: BSD-3-Clause
// R59: a real Prometheus on loopback watches a cluster.
#include <sys/wait.h>

#include <cmath>
#include <regex>

#include "base/text.hpp"
#include "tests/monitoring/scrape.hpp"

namespace caisson::test {
namespace {

constexpr uint64_t kPrometheusPatienceMs = 40'000;

std::string with_all(const std::string& text, const std::string& pattern, const std::string& by) {
  return std::regex_replace(text, std::regex(pattern), by);
}

// Its rules are those of the project, but each fires after half a second.
class Prometheus {
 public:
  explicit Prometheus(const Monitored& nodes) : port_(must(tools::free_ports_in_a_row(1))) {
    const std::filesystem::path& home = scratch_.path();
    write_file(home / "alerts.yml",
               with_all(read_file(source_file("scripts/monitoring/alerts.yml")), R"( for: \w+)",
                        " for: 500ms"));
    write_file(home / "prometheus.yml",
               formatted("global: {{scrape_interval: 250ms, evaluation_interval: 250ms}}\n"
                         "rule_files: [alerts.yml]\n"
                         "scrape_configs:\n"
                         "  - job_name: caisson\n"
                         "    static_configs:\n"
                         "      - targets: ['127.0.0.1:{}', '127.0.0.1:{}', '127.0.0.1:{}']\n",
                         nodes.port(1), nodes.port(2), nodes.port(3)));
    tools::SpawnOptions options;
    options.arguments = {"/usr/bin/env", "prometheus",
                         "--config.file=" + (home / "prometheus.yml").string(),
                         "--storage.tsdb.path=" + (home / "data").string(),
                         formatted("--web.listen-address=127.0.0.1:{}", port_)};
    options.error_file = home / "log";
    options.detached = false;
    spawned_ = must(tools::spawn(options));
  }
  ~Prometheus() {
    (void)tools::send_signal(spawned_.process, SIGKILL);
    waitpid(spawned_.process.pid, nullptr, 0);
    close(spawned_.output_fd);
  }

  // The series that have a number now.
  std::vector<Json> query(const std::string& expression) const {
    std::string path = "/api/v1/query?query=";
    for (const char c : expression) path += formatted("%{:02x}", static_cast<int>(c));
    std::vector<Json> series;
    for (const Json& each : ask(path).value("result", Json::array())) {
      if (std::isfinite(std::stod(each["value"][1].get<std::string>()))) series.push_back(each);
    }
    return series;
  }
  std::vector<Json> firing(const std::string& name) const {
    std::vector<Json> alerts;
    for (const Json& alert : ask("/api/v1/alerts").value("alerts", Json::array())) {
      if (alert["state"] == "firing" && alert["labels"]["alertname"] == name)
        alerts.push_back(alert);
    }
    return alerts;
  }
  // True once no alert is pending or fires, and all three nodes are green.
  // Other programs fill the disk of the archives, too. alert_cases.yml tests that alert.
  bool becomes_calm() const {
    const std::string alerts = R"(ALERTS{alertname!="CaissonArchiveDiskFillsUp"})";
    return eventually(
        [&] { return query("caisson_health_level == 0").size() == 3 && query(alerts).empty(); },
        kPrometheusPatienceMs);
  }
  // With its errors, if it has ended.
  std::string state() const {
    return ask("/api/v1/alerts").dump() + "\n" + read_file(scratch_.path() / "log");
  }
  Json ask(const std::string& path) const {
    const bench::HttpReply reply = get(port_, path);
    EXPECT_TRUE(reply.status != 400 && reply.status != 422) << reply.body;
    return reply.status == 200 ? Json::parse(reply.body)["data"] : Json::object();
  }

 private:
  const Scratch scratch_;
  const uint16_t port_;
  tools::Spawned spawned_;
};

// The queries of the panels and of the variables, with the values that Grafana would fill in.
std::vector<std::string> dashboard_queries(const std::string& cluster) {
  const Json dashboard = Json::parse(read_file(source_file("scripts/monitoring/dashboard.json")));
  std::vector<std::string> queries;
  for (const Json& panel : dashboard["panels"]) {
    for (const Json& target : panel["targets"]) queries.push_back(target["expr"]);
  }
  for (const Json& variable : dashboard["templating"]["list"]) {
    if (variable["type"] != "query") continue;
    queries.push_back(
        with_all(variable["query"], R"(^label_values\((.*), (\w+)\)$)",
                 R"(label_replace($1, "v", "1", "$2", ".+") unless on (v) vector(0))"));
  }
  for (std::string& query : queries) {
    query = with_all(with_all(query, R"(\$cluster)", cluster), R"(\$log)", ".+");
    query = with_all(query, R"(\$__rate_interval)", "10s");
  }
  return queries;
}

TEST(Prometheus_R59, AlertFiresAndEndsWithAKilledVoterAndTheDashboardHasData) {
  const Monitored nodes(3, {"--persistence", "disk"});
  const Prometheus prometheus(nodes);
  ASSERT_TRUE(prometheus.becomes_calm()) << prometheus.state();
  const std::string cluster = prometheus.query("caisson_live").at(0)["metric"]["cluster_id"];

  const int voter = nodes.replicas.follower();
  nodes.kill(voter);
  ASSERT_TRUE(eventually([&] {
    return prometheus.query(R"(caisson_trouble{cause="silent"})").size() == 2 &&
           !prometheus.firing("CaissonReplicaSilent").empty() &&
           !prometheus.firing("CaissonNodeNotScraped").empty();
  })) << prometheus.state();
  const std::vector<Json> silent = prometheus.firing("CaissonReplicaSilent");
  ASSERT_EQ(silent.size(), 1u) << "two nodes report one trouble";
  EXPECT_EQ(silent[0]["labels"]["cluster_id"], cluster);
  EXPECT_EQ(silent[0]["annotations"]["summary"], formatted("Replica {} does not answer", voter));
  EXPECT_TRUE(prometheus.firing("CaissonNoLeader").empty());

  std::vector<std::string> without_data = dashboard_queries(cluster);
  ASSERT_GT(without_data.size(), 20u);
  (void)eventually([&] {
    EXPECT_EQ(nodes.replicas.append(some_lines(100)).exit, 0);
    std::erase_if(without_data, [&](const auto& each) { return !prometheus.query(each).empty(); });
    return without_data.empty();
  });
  EXPECT_THAT(without_data, testing::IsEmpty());

  ASSERT_EQ(nodes.replicas({"cluster", "start"}).exit, 0);
  EXPECT_TRUE(prometheus.becomes_calm()) << prometheus.state();
  for (const Json& group : prometheus.ask("/api/v1/rules").value("groups", Json::array())) {
    for (const Json& rule : group["rules"]) EXPECT_EQ(rule["health"], "ok") << rule;
  }
}

}  // namespace
}  // namespace caisson::test
