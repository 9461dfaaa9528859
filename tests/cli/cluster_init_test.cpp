// SPDX-License-Identifier: BSD-3-Clause
// The files that `cluster init` writes. No node is started.
#include <gmock/gmock.h>

#include "core/config/config.hpp"
#include "tests/support/program.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

Outcome init_in(const Scratch& scratch, Arguments words) {
  words.insert(words.begin(), {"cluster", "init", "--dir", scratch.path()});
  return run(words);
}

TEST(ClusterInit, SparesHaveTheFabricOfTheVotersAndComeBeforeTheStandby) {
  const Scratch scratch;
  const Outcome made =
      init_in(scratch, {"a", "b", "--spares", "c,d:7", "--standby", "e", "--quorum", "2",
                        "--fabric", "verbs", "--persistence", "real", "--fabric-addresses",
                        "10.0.0.1,10.0.0.2,10.0.0.3,10.0.0.4"});
  ASSERT_EQ(made.exit, 0) << made.errors;
  EXPECT_THAT(made.output, testing::HasSubstr("--replica 5 --standby"));
  const EngineOptions spare = config::load_config(scratch.path() / "node-4/node.toml").value();
  EXPECT_EQ(spare.verbs.address, "10.0.0.4");
  EXPECT_EQ(spare.listen_port, 7);
  EXPECT_EQ(spare.logs.at(0).commit_quorum, 2U);
  for (const PeerOptions& peer : spare.peers) {
    EXPECT_EQ(peer.spare, peer.id.value > 2);
    EXPECT_EQ(peer.site, peer.id.value == 5 ? "far" : "");
  }
  EXPECT_EQ(config::load_config(scratch.path() / "node-5/node.toml").value().fabric,
            FabricKind::tcp);
  EXPECT_THAT(init_in(Scratch(), {"a", "--spares", "b"}).output,
              testing::Not(testing::HasSubstr("standby")));
}

TEST(ClusterInit, BadSparesAndQuorumsAreRefusedAndLeaveNoFile) {
  const Scratch scratch;
  for (const Arguments& words :
       std::vector<Arguments>{{"a", "--spares", "2"},
                              {"a", "--spares", "b", "c"},
                              {"a", "--quorum", "most"},
                              {"a", "b", "--spares", "c", "--quorum", "3"},
                              {"a", "b", "--spares", "c,d,e,f,g,h,i,j,k,l,m,n,o,p,q"}}) {
    EXPECT_EQ(init_in(scratch, words).exit, code(tools::Exit::usage)) << words.back();
  }
  for (const Arguments& words : std::vector<Arguments>{
           {"a", "--spares", "a"},
           {"a", "--spares", "a:1,a:2,a:3,a:4,a:5,a:6,a:7", "--metrics-port", "65529"}}) {
    EXPECT_EQ(init_in(scratch, words).exit, code(tools::Exit::configuration)) << words.back();
  }
  EXPECT_TRUE(std::filesystem::is_empty(scratch.path()));
}

TEST(ClusterInit, HostThatMayBeMeantAsALogGetsAWarning) {
  const Outcome made = init_in(Scratch(), {"a", "--logs", "main", "settings", "locks"});
  EXPECT_EQ(made.exit, 0);
  EXPECT_THAT(made.errors, testing::HasSubstr("--logs main,settings"));
  EXPECT_EQ(init_in(Scratch(), {"--logs", "main,settings", "a"}).errors, "");
  EXPECT_EQ(init_in(Scratch(), {"--logs", "main", "a.example"}).errors, "");
  EXPECT_EQ(init_in(Scratch(), {"a", "--logs", "main"}).errors, "");
}

}  // namespace
}  // namespace caisson::test
