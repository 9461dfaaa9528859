// SPDX-License-Identifier: BSD-3-Clause
// R56 and R57: sites in the file of a node, and the file of a mirror.
#include <gmock/gmock.h>

#include "core/config/mirror_config.hpp"
#include "core/config/sites.hpp"

namespace caisson::config {
namespace {

constexpr char kClusterAndLog[] = R"(
[cluster]
uuid = "0123456789abcdef0123456789abcdef"
[tls]
enabled = false
[[log]]
name = "main"
id = 1
)";

Result<MirrorOptions> mirror_with(const std::string& keys, const std::string& of_log = "") {
  return parse_mirror_config("[mirror]\n" + keys + kClusterAndLog + of_log, "m.toml", "/base");
}

TEST(MirrorConfig_R57, AFileIsReadAgainAsItWasWritten) {
  const MirrorOptions mirror =
      mirror_with("name = 'west'\nsources = ['a:1', '[::1]:2']",
                  "archive = 'past'\nretention_age = '7d'\nreaders = ['al']")
          .value();
  EXPECT_EQ(mirror.logs.at(0).archive, "/base/past");
  EXPECT_EQ(mirror.listen_port, 0);
  const MirrorOptions again = parse_mirror_config(to_toml(mirror), "again.toml").value();
  EXPECT_EQ(again.sources, mirror.sources);
  EXPECT_EQ(again.logs.at(0).retention_age_ms, 7 * 86'400'000ULL);
  EXPECT_EQ(to_toml(again), to_toml(mirror));
}

TEST(MirrorConfig_R57, AMistakeIsRefusedWithItsLineAndCure) {
  const std::string sound = "name = 'west'\nsources = ['a:1']";
  for (const auto& [keys, of_log, message] : std::vector<std::array<std::string, 3>>{
           {"name = 'west'", "", "mirror.sources.*list members or mirrors"},
           {"name = 'a b'\nsources = ['a:1']", "", "m.toml:2: .*use 1 to 56"},
           {"name = 'west'\nsources = ['a']", "", "m.toml:3: .*host:port"},
           {"name = 'west'\nsources = ['a:1', 'a:1']", "", "listed twice"},
           {sound + "\nsource = 1", "", "m.toml:4: .*source"},
           {sound, "ring_bytes = 3000000", "power of two"},
           {sound, "retention_age = '1d'", "name a directory"}}) {
    EXPECT_THAT(mirror_with(keys, of_log).error().message, testing::ContainsRegex(message));
  }
}

TEST(Sites_R56, BothEndsOfAPairHaveTheSameTimeLimits) {
  EngineOptions near;
  near.replica = ReplicaId{1};
  near.peers = {{ReplicaId{1}, "a", 1, ""},
                {ReplicaId{2}, "b", 1, ""},
                {ReplicaId{3}, "c", 1, "", true, "far", 300'000}};
  EngineOptions far = near;
  far.replica = ReplicaId{3};
  EXPECT_EQ(far_peers_of(near), just(ReplicaId{3}));
  EXPECT_EQ(far_peers_of(far), just(ReplicaId{1}) | just(ReplicaId{2}));
  EXPECT_EQ(suspect_after_us_of(near, far.replica), 6'000'000U);
  EXPECT_EQ(suspect_after_us_of(far, near.replica), 6'000'000U);
  EXPECT_EQ(suspect_after_us_of(near, ReplicaId{2}), near.suspect_after_us);
}

}  // namespace
}  // namespace caisson::config
