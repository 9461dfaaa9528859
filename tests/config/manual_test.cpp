// SPDX-License-Identifier: BSD-3-Clause
// The tables of keys in docs/reference/configuration.md are made from the rows of keys.cpp.
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>

#include "core/config/client_config.hpp"
#include "core/config/keys.hpp"

namespace caisson::config {
namespace {

constexpr const char* kManualPage = "docs/reference/configuration.md";

// The text from a heading of the second level to the next one. Empty: there is no such heading.
std::string manual_section(const std::string& heading) {
  const char* const root = std::getenv("CAISSON_SOURCE_DIR");
  std::string page;
  std::getline(std::ifstream(formatted("{}/{}", root != nullptr ? root : ".", kManualPage)), page,
               '\0');
  const size_t start = page.find("\n## " + heading + "\n");
  if (start == std::string::npos) return "";
  return page.substr(start, page.find("\n## ", start + 1) - start) + "\n";
}

std::string manual_example(const std::string& heading) {
  const std::string section = manual_section(heading), fence = "```toml\n";
  const size_t start = section.find(fence);
  if (start == std::string::npos) return "";
  const std::string rest = section.substr(start + fence.size());
  return rest.substr(0, rest.find("```"));
}

std::string manual_default(const keys::Key& key) {
  if (!key.cure_if_missing.empty()) return "required";
  if (!key.default_text.empty()) return key.default_text;
  return key.toml.empty() ? "none" : "`" + key.toml + "`";
}

template <class Options>
void expect_manual_table(const std::string& heading, keys::Rows (*rows_of)(Options&)) {
  Options defaults;
  std::string table = "| key | value | default | meaning |\n| --- | --- | --- | --- |\n";
  for (const keys::Key& key : rows_of(defaults)) {
    EXPECT_FALSE(key.meaning.empty()) << heading << " " << key.name << ": its row needs means()";
    table += formatted("| `{}` | {} | {} | {} |\n", key.name, key.allowed, manual_default(key),
                       key.meaning);
  }
  EXPECT_NE(manual_section("`" + heading + "`").find(table + "\n"), std::string::npos)
      << kManualPage << " needs this table under " << heading << ":\n"
      << table;
}

TEST(ConfigManual, TablesRepeatTheRows) {
  expect_manual_table("[cluster]", keys::of_cluster);
  expect_manual_table("[node]", keys::of_node);
  expect_manual_table("[[peer]]", keys::of_peer);
  expect_manual_table("[tls]", keys::of_tls);
  expect_manual_table("[[log]]", keys::of_log);
  expect_manual_table("[server]", keys::of_server);
  expect_manual_table("[metrics]", keys::of_metrics);
  expect_manual_table("[logging]", keys::of_logging);
  expect_manual_table("[failure_detection]", keys::of_failure_detection);
  expect_manual_table("[poller]", keys::of_poller);
  expect_manual_table("[verbs]", keys::of_verbs);
  expect_manual_table("[dpdk]", keys::of_dpdk);
}

TEST(ConfigManual, ExamplesAreValid) {
  const auto node = parse_config(manual_example("The file of a node"), kManualPage);
  EXPECT_TRUE(node) << node.error().message;
  const auto client = parse_client_config(manual_example("The file of a client"), kManualPage);
  EXPECT_TRUE(client) << client.error().message;
}

}  // namespace
}  // namespace caisson::config
