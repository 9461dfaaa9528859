// SPDX-License-Identifier: BSD-3-Clause
// R59: the alert rules, beside the causes of trouble, the runbook and the metrics.
#include <map>
#include <regex>
#include <set>

#include "core/health/causes.hpp"
#include "core/metrics/families.hpp"
#include "core/metrics/mirror_families.hpp"
#include "tests/monitoring/scrape.hpp"

namespace caisson::test {
namespace {

using ::testing::HasSubstr;

const char kRulesFile[] = "scripts/monitoring/alerts.yml";

// The first group of each match.
std::vector<std::string> matches_of(const std::string& text, const std::string& pattern) {
  std::vector<std::string> found;
  const std::regex wanted(pattern);
  for (std::sregex_iterator at(text.begin(), text.end(), wanted), end; at != end; ++at)
    found.push_back((*at)[1]);
  return found;
}

// The text of each rule, by its name.
std::map<std::string, std::string> rules_by_name() {
  std::map<std::string, std::string> rules;
  std::string name;
  for (const std::string& line : lines_of(read_file(source_file(kRulesFile)))) {
    if (line.find("- alert: ") != std::string::npos) name = line.substr(line.rfind(' ') + 1);
    if (!name.empty()) rules[name] += line + "\n";
  }
  return rules;
}

std::string anchor_of(const std::string& rule) {
  const auto anchors = matches_of(rule, R"(runbook_url: \S+/docs/operate/runbook\.md#(\S+))");
  return anchors.empty() ? "" : anchors[0];
}

std::set<std::string> anchors_of_the_runbook() {
  std::set<std::string> anchors;
  for (const std::string& line : lines_of(read_file(source_file("docs/operate/runbook.md")))) {
    if (!line.starts_with("##")) continue;
    std::string anchor;
    for (const char c : line.substr(line.find(' ') + 1)) {
      if (c == ' ' || c == '-') anchor += '-';
      if (std::isalnum(c) != 0) anchor += static_cast<char>(std::tolower(c));
    }
    anchors.insert(anchor);
  }
  return anchors;
}

TEST(Alerts_R59, EachCauseHasOneRuleThatLinksToItsCase) {
  std::multimap<std::string, std::string> linked, expected;
  for (const auto& [name, rule] : rules_by_name()) {
    for (const std::string& causes : matches_of(rule, "caisson_trouble\\{cause=~?\"([^\"]+)")) {
      for (const std::string& cause : matches_of(causes, "([^|]+)"))
        linked.emplace(cause, anchor_of(rule));
    }
  }
  for (const health::Cause& cause : health::kCauses) expected.emplace(cause.name, cause.runbook);
  EXPECT_THAT(linked, testing::ContainerEq(expected));
}

TEST(Alerts_R59, EachRuleExplainsItselfAndLinksToACaseThatExists) {
  const std::set<std::string> anchors = anchors_of_the_runbook();
  const auto rules = rules_by_name();
  ASSERT_FALSE(rules.empty());
  for (const auto& [name, rule] : rules) {
    for (const char* key : {"summary: ", "description: ", "severity: "})
      EXPECT_THAT(rule, HasSubstr(key));
    EXPECT_TRUE(anchors.contains(anchor_of(rule))) << name << ": #" << anchor_of(rule);
  }
}

TEST(Alerts_R59, RulesNameOnlyMetricsThatExist) {
  const std::string families = metrics::text_of(metrics::reading_of(EngineOptions{})) +
                               metrics::text_of(monitoring::MirrorStatus{});
  const auto names =
      matches_of(read_file(source_file(kRulesFile)), R"((caisson_\w+?)(_bucket)?\b)");
  ASSERT_FALSE(names.empty());
  for (const std::string& name : names)
    EXPECT_NE(families.find("# TYPE " + name + " "), std::string::npos) << name;
}

TEST(Alerts_R59, PromtoolAcceptsTheRules) {
  const Outcome checked = promtool({"check", "rules", "--lint-fatal", source_file(kRulesFile)});
  EXPECT_EQ(checked.exit, 0) << checked.output << checked.errors;
}

TEST(Alerts_R59, RulesFireAsTheirCasesSay) {
  const Outcome tested =
      promtool({"test", "rules", source_file("tests/monitoring/alert_cases.yml")});
  EXPECT_EQ(tested.exit, 0) << tested.output << tested.errors;
}

}  // namespace
}  // namespace caisson::test
