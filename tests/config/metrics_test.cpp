// SPDX-License-Identifier: BSD-3-Clause
// R59: the table [metrics] of a configuration file.
#include <gmock/gmock.h>

#include "core/config/config.hpp"

namespace caisson::config {
namespace {

// `first` is the beginning of the file.
Result<EngineOptions> node_with(const std::string& first) {
  return parse_config(first + R"(
[cluster]
uuid = "0123456789abcdef0123456789abcdef"
[node]
replica = 1
directory = "/data"
persistence = "emulated"
fabric = "tcp"
[tls]
enabled = false
[[peer]]
id = 1
host = "127.0.0.1"
port = 7711
[[log]]
name = "main"
id = 1
)",
                      "test.toml");
}

TEST(MetricsConfig_R59, MetricsAreOffOrOnLoopbackUnlessTheFileSaysOtherwise) {
  EXPECT_EQ(node_with("").value().metrics.port, 0);
  EXPECT_THAT(to_toml(node_with("").value()), testing::Not(testing::HasSubstr("metrics")));
  EXPECT_EQ(node_with("[metrics]\nport = 9711").value().metrics.listen_host, "127.0.0.1");
  const auto written =
      to_toml(node_with("[metrics]\nport = 9711\nlisten_host = \"[::1]\"").value());
  const MetricsOptions again = parse_config(written, "again.toml").value().metrics;
  EXPECT_EQ(again.listen_host, "::1");
  EXPECT_EQ(again.port, 9711);
}

TEST(MetricsConfig_R59, WrongTableIsRefusedWithItsLineAndCure) {
  for (const auto& [keys, message] :
       {std::pair{"", "test.toml:1: metrics.port.*for example 9711"},
        {"port = 0", "test.toml:2: .*leave .metrics. out"},
        {"port = 65536", "test.toml:2: .*65535"},
        {"port = 7711", "test.toml:2: .*is also node.listen_port"},
        {"port = 9711\nlisten_host = \"\"", "test.toml:3: .*is no host"},
        {"port = 9711\npath = \"/m\"", "test.toml:3: metrics.path"}}) {
    const auto refused = node_with(std::string("[metrics]\n") + keys);
    ASSERT_FALSE(refused) << keys;
    EXPECT_EQ(refused.error().code, Code::invalid);
    EXPECT_THAT(refused.error().message, testing::ContainsRegex(message));
  }
}

}  // namespace
}  // namespace caisson::config
