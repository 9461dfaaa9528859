// SPDX-License-Identifier: BSD-3-Clause
// The ends of certificates are announced, and one command moves all of them (R46).
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include "core/links/certs.hpp"
#include "tests/support/program.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using tools::Exit;

TEST(Certificates_R46, OneCommandRenewsAllOfThemWhileTheNodesRun) {
  const Replicas replicas;
  ASSERT_EQ(replicas.append("one\n").exit, 0);
  const auto ending = [&] { return replicas.status()["ending_certificates"]; };
  EXPECT_EQ(ending().size(), 0u);
  EXPECT_THAT(replicas({"doctor"}).output, HasSubstr("certificates: valid until"));

  const Outcome shortened = replicas({"cert", "renew", "--days", "10"});
  ASSERT_EQ(shortened.exit, 0) << shortened.errors;
  // Each replica says so of itself, and the command of its own.
  EXPECT_TRUE(eventually([&] { return ending().size() == 4; })) << ending();
  EXPECT_THAT(replicas({"status"}).output, HasSubstr("caisson cert renew --dir"));
  EXPECT_THAT(replicas({"doctor"}).output, HasSubstr("node.crt ends in 9 days"));
  EXPECT_EQ(replicas({"doctor", "--strict"}).exit, static_cast<int>(Exit::missed));

  const Json renewed = replicas({"cert", "renew", "--json"}).json();
  EXPECT_EQ(renewed["renewed"].size(), 4u) << renewed;
  const Json status = replicas.status();  // lives as long as the loop
  for (const Json& replica : status["replicas"]) {
    kill(replica["pid"].get<int>(), SIGHUP);  // at once, not within seconds
  }
  EXPECT_TRUE(eventually([&] { return ending().empty(); }, 3'000)) << ending();
  EXPECT_EQ(replicas.append("two\n").exit, 0);
  EXPECT_EQ(replicas({"read"}).output, "one\ntwo\n");
}

TEST(Certificates_R46, FilesThatWouldStopTheNextStartMakeTheHealthAmber) {
  const Replicas replicas;
  const std::filesystem::path own = replicas.directory() / "replica-2/node.crt";
  const std::string sound = read_file(own);
  const auto says = [&](const std::string& text) {
    kill(replicas.status()["replicas"][1]["pid"].get<int>(), SIGHUP);
    return replicas({"status"}).output.find(text) != std::string::npos;
  };
  write_file(own, read_file(replicas.directory() / "replica-3/node.crt"));
  EXPECT_TRUE(eventually([&] { return says("[certificate] replica 2 would not start again"); }));
  EXPECT_TRUE(says("install the certificate and the key that were made together"));
  write_file(own, sound);
  EXPECT_TRUE(eventually([&] { return says("health: green"); }));
}

TEST(Certificates_R46, OfNodesMadeByHandAreRenewedByTheirAuthority) {
  const Scratch scratch;
  const std::string ca = (scratch.path() / "ca").string();
  const std::string node = (scratch.path() / "node-1").string();
  ASSERT_EQ(run({"cert", "make", "--authority", ca, "--new-authority", "--cluster",
                 "6f1c0a5293d74b1e8c442a70e5d9b310"})
                .exit,
            0);
  ASSERT_EQ(
      run({"cert", "make", "--authority", ca, "--node", "1", "--out", node, "--days", "1"}).exit,
      0);
  const auto end = [](const std::string& file) {
    return run({"cert", "show", file, "--json"}).json()["not_after"].get<std::string>();
  };
  const std::string before = end(node + ".crt");
  const std::string authority = end(ca + "/authority.crt");
  const Outcome renewed = run({"cert", "renew", "--authority", ca, node + ".crt"});
  ASSERT_EQ(renewed.exit, 0) << renewed.errors;
  EXPECT_GT(end(node + ".crt"), before);
  EXPECT_EQ(end(ca + "/authority.crt"), authority) << "it lasts longer than what it signs";
  // A certificate for 9000 days would outlive the authority, so the authority is renewed, too.
  ASSERT_EQ(run({"cert", "renew", "--authority", ca, node + ".crt", "--days", "9000"}).exit, 0);
  EXPECT_GT(end(ca + "/authority.crt"), authority);
  EXPECT_GT(end(ca + "/authority.crt"), end(node + ".crt"));
  EXPECT_EQ(run({"cert", "renew"}).exit, static_cast<int>(Exit::usage));
}

// As they would be after a year.
void end_all(const std::filesystem::path& cluster) {
  const links::KeyPairFiles authority{cluster / "authority.crt", cluster / "authority.key"};
  for (const char* file :
       {"client.crt", "replica-1/node.crt", "replica-2/node.crt", "replica-3/node.crt"}) {
    const auto ended = links::renew_certificate(
        authority, cluster / file, {std::chrono::hours(-9000), std::chrono::hours(-24)});
    ASSERT_TRUE(ended) << ended.error().message;
  }
}

TEST(Certificates_R46, AStartAfterTheirEndSaysSoAndHowToGoOn) {
  const Replicas replicas;
  ASSERT_EQ(replicas.append("one\n").exit, 0);
  replicas.stop();
  end_all(replicas.directory());
  const Outcome started = replicas({"cluster", "start", "--timeout", "3"});
  EXPECT_EQ(started.exit, static_cast<int>(Exit::unreachable)) << started.errors;
  EXPECT_THAT(started.errors, HasSubstr("certificate"));
  EXPECT_THAT(started.errors, HasSubstr("caisson cert renew --dir"));
  EXPECT_THAT(started.errors, Not(HasSubstr("majority")));
  ASSERT_EQ(replicas({"cert", "renew"}).exit, 0);
  const Outcome again = replicas({"cluster", "start"});
  EXPECT_EQ(again.exit, 0) << again.errors;
  EXPECT_EQ(replicas({"read"}).output, "one\n");
}

}  // namespace
}  // namespace caisson::test
