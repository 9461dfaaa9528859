// SPDX-License-Identifier: BSD-3-Clause
// R59: the text of the metrics, for readings that are made up.
#include "core/metrics/exposition.hpp"

#include "core/metrics/families.hpp"
#include "core/metrics/mirror_families.hpp"
#include "tests/monitoring/scrape.hpp"

namespace caisson::test {
namespace {

using metrics::Value;
using ::testing::HasSubstr;
using ::testing::Not;

// A node of which every family has a series.
metrics::Reading full_reading() {
  metrics::Reading reading;
  monitoring::NodeStatus& node = reading.node;
  node.version = "1.2.3";
  node.cluster = "c1";
  node.replica = ReplicaId{1};
  node.fabric = "tcp";
  node.persistence = "disk";
  node.certificates = {.ends = "", .authority_ends = "", .warning = "", .left_s = -5};
  node.clients = {2, 9, 4};
  node.peers = {{ReplicaId{1}, "a"}, {ReplicaId{2}, "b", 0, false, 1500, 20}};
  node.links = {{"2", "down"}};
  node.health = {"amber",
                 {{"main", "amber", ReplicaId{1}, true, 1, {ReplicaId{1}}, {ReplicaId{2}}}},
                 {{"settings_differ", ReplicaId{2}, "", "one key", ""},
                  {"settings_differ", ReplicaId{2}, "", "another key", ""},
                  {"behind", ReplicaId{2}, "main", "", ""}}};
  monitoring::LogStatus log;
  log.name = "main";
  log.leader = ReplicaId{1};
  log.leads = true;
  log.marks.committed = log.marks.applied = Position{100};
  log.elections_begun = 3;
  log.room_bytes = 4096;
  log.blocked_ms = 0;
  log.trim_holder = {ReplicaId{1}, "the reader of alice", Position{60}};
  log.archive.emplace().through = Position{90};
  log.archive->free_bytes = 7;
  monitoring::MemberStatus& standby = log.members.members.emplace_back();
  standby.replica = ReplicaId{2};
  standby.behind_bytes = 640;
  standby.lag = {Position{95}, 5, 640, 250, false};
  reading.logs.push_back({log, 100, 12800, {{"committed", {}}}, {{"disk", {}, 0}}});
  reading.pollers_still_ns = {0};
  reading.logs[0].status.mirrors = {{"west", "a:1", Position{90}, 10, 640, 500}};
  return reading;
}

TEST(Exposition_R59, LabelValuesAreEscapedAndEmptyOnesLeftOut) {
  metrics::Exposition out({{"a", "1"}});
  out.family("m", "gauge", "Help.");
  out.add({{"b", "q\"\\\n"}, {"c", ""}}, true);
  out.add({}, UINT64_MAX);
  EXPECT_EQ(out.take(), R"(# HELP m Help.
# TYPE m gauge
m{a="1",b="q\"\\\n"} 1
m{a="1"} 18446744073709551615
)");
}

TEST(Exposition_R59, SecondsAreExact) {
  EXPECT_EQ(Value::seconds_of_ns(0).text(), "0");
  EXPECT_EQ(Value::seconds_of_ns(1).text(), "0.000000001");
  EXPECT_EQ(Value::seconds_of_ns(10'000'000'000).text(), "10");
  EXPECT_EQ(Value::seconds_of_ms(10'050).text(), "10.05");
}

TEST(Exposition_R59, BucketsAreCumulativeAndIncludeTheirBound) {
  TimeHistogram times;
  for (const uint64_t ns : {1'000ull, 1'001ull, 20'000'000'000ull}) times.record(ns);
  metrics::Exposition out({{"a", "1"}});
  out.family("m", "histogram", "Help.");
  out.add({}, times.counts());
  const std::string text = out.take();
  EXPECT_EQ(value_of(text, "m_bucket", R"(le="0.000001")"), 1);
  EXPECT_EQ(value_of(text, "m_bucket", R"(le="0.0000025")"), 2);
  EXPECT_EQ(value_of(text, "m_bucket", R"(le="10")"), 2);
  EXPECT_EQ(value_of(text, "m_bucket", R"(le="+Inf")"), 3);
  EXPECT_EQ(value_of(text, "m_count"), 3);
  EXPECT_EQ(value_of(text, "m_sum"), 20.000002001);
}

TEST(Exposition_R59, JudgementIsExportedAsItIs) {
  const std::string text = metrics::text_of(full_reading());
  EXPECT_EQ(value_of(text, "caisson_health_level"), 1);
  EXPECT_EQ(value_of(text, "caisson_log_health_level"), 1);
  EXPECT_EQ(value_of(text, "caisson_log_takes_appends"), 1);
  EXPECT_EQ(value_of(text, "caisson_log_survives_failures"), 1);
  EXPECT_EQ(value_of(text, "caisson_member_in_step", R"(replica="2")"), 0);
  EXPECT_EQ(
      value_of(text, "caisson_trouble", R"(node_id="1",cause="settings_differ",replica="2"})"), 1);
  EXPECT_EQ(value_of(text, "caisson_trouble", R"(cause="behind",log="main",replica="2"})"), 1);
}

TEST(Exposition_R59, StatusIsExportedInBaseUnits) {
  const std::string text = metrics::text_of(full_reading());
  EXPECT_EQ(value_of(text, "caisson_certificate_remaining_seconds"), -5);
  EXPECT_EQ(value_of(text, "caisson_peer_unheard_seconds"), 1.5);
  EXPECT_EQ(value_of(text, "caisson_peer_suspected"), 1);
  EXPECT_EQ(value_of(text, "caisson_peer_link_up"), 0);
  EXPECT_EQ(value_of(text, "caisson_clients_refused_total"), 4);
  EXPECT_EQ(value_of(text, "caisson_archive_lag_entries"), 10);
  EXPECT_EQ(value_of(text, "caisson_member_behind_bytes", R"(replica="2")"), 640);
  EXPECT_EQ(value_of(text, "caisson_standby_lag_seconds"), 0.25);
}

TEST(Exposition_R59, HolderOfTheTrimIsNamedByItsKindAndNeverByAClient) {
  metrics::Reading reading = full_reading();
  const auto held_by = [&](const std::string& labels) {
    return value_of(metrics::text_of(reading), "caisson_trim_held_entries", labels);
  };
  EXPECT_EQ(held_by(R"(replica="1",holder="reader")"), 40);
  EXPECT_THAT(metrics::text_of(reading), Not(HasSubstr("alice")));
  monitoring::LogStatus& log = reading.logs[0].status;
  log.trim_holder = {ReplicaId{2}, "", Position{70}};
  EXPECT_EQ(held_by(R"(replica="2",holder="follower")"), 30);
  log.trim_holder = {ReplicaId{1}, "", Position{90}};
  EXPECT_EQ(held_by(R"(holder="archive")"), 10);
  log.marks.applied = log.trim_holder->free_through = Position{80};
  EXPECT_EQ(held_by(R"(holder="application")"), 20);
}

TEST(Exposition_R59, PromtoolAcceptsEveryFamily) {
  const Outcome checked = promtool({"check", "metrics"}, metrics::text_of(full_reading()));
  EXPECT_EQ(checked.exit, 0) << checked.output << checked.errors;
}

// "`a`, `b`" for the labels of a series, without the common ones and `le`.
std::string own_labels(const std::string& series) {
  std::string labels;
  for (size_t at = series.find("\",", series.find("node_id")); at != std::string::npos;
       at = series.find("\",", at + 1)) {
    const std::string name = series.substr(at + 2, series.find('=', at) - at - 2);
    if (name != "le") labels += (labels.empty() ? "`" : ", `") + name + "`";
  }
  return labels.empty() ? "" : labels + " ";
}

TEST(Exposition_R59, ManualListsEveryFamilyWithItsTypeLabelsAndHelp) {
  // A family has a line of help, one with its type, and then its series.
  const std::vector<std::string> lines = lines_of(metrics::text_of(full_reading()));
  std::string expected;
  for (size_t i = 0; i < lines.size(); ++i) {
    if (!lines[i].starts_with("# HELP ")) continue;
    const std::string name = lines[i].substr(7, lines[i].find(' ', 7) - 7);
    ASSERT_TRUE(lines.at(i + 2).starts_with(name)) << name << " has no series";
    expected += "| `" + name + "` | " + lines[i + 1].substr(8 + name.size()) + " | " +
                own_labels(lines[i + 2]) + "| " + lines[i].substr(8 + name.size()) + " |\n";
  }
  std::string listed;
  for (const std::string& line : lines_of(read_file(source_file("docs/operate/monitoring.md")))) {
    if (line == "### Metrics of mirrors") break;
    if (line.starts_with("| `caisson_")) listed += line + "\n";
  }
  EXPECT_TRUE(listed == expected) << "the table has to be:\n" << expected;
}

TEST(Exposition_R59, ManualNamesEveryFamilyOfAMirror) {
  const std::string page = read_file(source_file("docs/operate/monitoring.md"));
  const std::string part = page.substr(page.find("### Metrics of mirrors"));
  for (const std::string& line : lines_of(metrics::text_of(monitoring::MirrorStatus{}))) {
    if (!line.starts_with("# HELP ")) continue;
    EXPECT_THAT(part, HasSubstr("`" + line.substr(7, line.find(' ', 7) - 7) + "`"));
  }
}

}  // namespace
}  // namespace caisson::test
