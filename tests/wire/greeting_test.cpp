// SPDX-License-Identifier: BSD-3-Clause
// Greetings and identities: read back as written, refused where they are not, judged by what is
// proven.
#include "core/links/greeting.hpp"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <string>
#include <vector>

#include "tests/wire/hostile_bytes.hpp"

namespace caisson::engine {
namespace {

using tests::as_bytes;

config::ClusterUuid uuid(uint8_t seed) {
  config::ClusterUuid out;
  out.fill(seed);
  return out;
}

const links::Identity kSelf = links::Identity::of_node(uuid(1), ReplicaId{2});

transport::ReplicaSet peers() {
  transport::ReplicaSet set;
  set.add(ReplicaId{1});
  set.add(ReplicaId{3});
  return set;
}

links::Greeting from_node(uint8_t id) {
  links::Greeting greeting;
  greeting.self = links::Identity::of_node(uuid(1), ReplicaId{id});
  greeting.expected_node = ReplicaId{2};
  return greeting;
}

TEST(Identity, ComesBackFromItsUri) {
  for (const links::Identity& identity :
       {links::Identity::of_node(uuid(0xab), ReplicaId{1}),
        links::Identity::of_node(uuid(1), ReplicaId{63}),
        links::Identity::of_client(uuid(7), "ops@host.example-1_2"),
        links::Identity::of_client(uuid(7), std::string(64, 'x'))}) {
    EXPECT_EQ(links::parse_identity(links::to_uri(identity)), identity) << links::to_uri(identity);
  }
  EXPECT_EQ(links::to_uri(links::Identity::of_node(uuid(0xab), ReplicaId{12})),
            "caisson://abababababababababababababababab/node/12");
}

TEST(Settings, ComeBackAndDifferOnlyInBindingKeysThatBothSidesHave) {
  const links::Settings ours{
      {"a", {"1"}}, {"b", {"1", false}}, {"c", {"1", false}}, {"new", {"1"}}};
  EXPECT_EQ(links::decode_settings(as_bytes(encode(ours))), ours);
  EXPECT_TRUE(links::compare(ours, ReplicaId{2}, {}).empty());
  const links::Settings theirs{{"a", {"1"}}, {"b", {"2", false}}, {"c", {"2"}}, {"newer", {"2"}}};
  EXPECT_EQ(links::compare(ours, ReplicaId{2}, theirs),
            std::vector({links::Difference{ReplicaId{2}, "c", "1", "2"}}));
}

TEST(Identity, IsRefusedUnlessExact) {
  const std::string start = "caisson://" + config::to_hex(uuid(1));
  const std::vector<std::string> wrong = {"",
                                          "caisson://",
                                          start,
                                          start + "/",
                                          start + "/node",
                                          start + "/node/",
                                          start + "/node/0",
                                          start + "/node/64",
                                          start + "/node/256",
                                          start + "/node/+1",
                                          start + "/node/01",
                                          start + "/node/1/",
                                          start + "/node/1 ",
                                          start + "/client/",
                                          start + "/client/a b",
                                          start + "/client/a/b",
                                          start + "/client/" + std::string(65, 'x'),
                                          start + "/authority",
                                          "CAISSON" + start.substr(7) + "/node/1",
                                          "x" + start + "/node/1",
                                          "caisson://" + config::to_hex(uuid(0)) + "/node/1",
                                          "caisson://" + std::string(31, 'a') + "/node/1",
                                          "caisson://abababab-abababababababababababab/node/1",
                                          start + "/client/" + std::string("a\0b", 3)};
  for (const std::string& uri : wrong) {
    EXPECT_FALSE(links::parse_identity(uri).has_value()) << uri;
  }
}

TEST(Greeting, ComesBackAsItWas) {
  const auto greeting = links::decode_greeting(as_bytes(encode(from_node(3))));
  ASSERT_TRUE(greeting.has_value());
  EXPECT_EQ(greeting->self, from_node(3).self);
  EXPECT_EQ(greeting->expected_node, ReplicaId{2});
  EXPECT_EQ(greeting->version_max, links::kLinkVersion);
  const auto welcome =
      links::decode_welcome(as_bytes(encode(links::Welcome{Code::denied, 1, kSelf, "no\nway"})));
  ASSERT_TRUE(welcome.has_value());
  EXPECT_EQ(welcome->code, Code::denied);
  EXPECT_EQ(welcome->self, kSelf);
  EXPECT_EQ(welcome->message, "no?way") << "control characters never reach a terminal";
  EXPECT_FALSE(welcome->no_clients);
}

TEST(Greeting, NodeWithoutClientsIsKnownWhateverItsMessageSays) {
  links::Welcome refusal{Code::denied, 1, kSelf, "reworded"};
  refusal.no_clients = true;
  EXPECT_TRUE(links::decode_welcome(as_bytes(encode(refusal)))->no_clients);
}

RC_GTEST_PROP(Greeting, HostileBytesAreRefusedOrValid, ()) {
  const std::string bytes = tests::mutated(encode(from_node(3)));
  if (const auto greeting = links::decode_greeting(as_bytes(bytes))) {
    RC_ASSERT(greeting->version_min <= greeting->version_max);
    RC_ASSERT(links::parse_identity(links::to_uri(greeting->self)) == greeting->self);
  }
  const std::string more = tests::mutated(encode(links::Welcome{Code::ok, 1, kSelf, {}}));
  if (const auto welcome = links::decode_welcome(as_bytes(more))) {
    RC_ASSERT(welcome->self.role != links::PeerRole::client);
  }
}

TEST(Greeting, IsNotConfusedWithOtherMessages) {
  EXPECT_FALSE(
      links::decode_greeting(as_bytes(encode(links::Welcome{Code::ok, 1, kSelf, {}}))).has_value());
  EXPECT_FALSE(links::decode_welcome(as_bytes(encode(from_node(3)))).has_value());
  EXPECT_FALSE(links::decode_greeting(as_bytes(std::string("GET / HTTP/1.1\r\n\r\n"))).has_value());
  EXPECT_FALSE(
      links::decode_greeting(as_bytes(std::string(links::kGreetingBytesMax + 1, 'x'))).has_value());
}

TEST(Judge, AcceptsPeersAndClientsOfTheCluster) {
  EXPECT_EQ(links::judge(from_node(3), std::nullopt, kSelf, peers()).code, Code::ok);
  EXPECT_EQ(links::judge(from_node(3), from_node(3).self, kSelf, peers()).code, Code::ok);
  links::Greeting client;
  client.self = links::Identity::of_client(uuid(1), "ops");
  EXPECT_EQ(links::judge(client, client.self, kSelf, peers()).code, Code::ok);
}

TEST(Judge, RefusesPeersThatAreNotProvenOrNotListed) {
  EXPECT_EQ(links::judge(from_node(5), from_node(5).self, kSelf, peers()).code, Code::denied);
  EXPECT_EQ(links::judge(from_node(2), from_node(2).self, kSelf, peers()).code, Code::denied)
      << "itself";
  EXPECT_EQ(links::judge(from_node(3), from_node(1).self, kSelf, peers()).code, Code::denied);
  EXPECT_EQ(
      links::judge(from_node(3), links::Identity::of_client(uuid(1), "ops"), kSelf, peers()).code,
      Code::denied)
      << "a client's certificate never makes a node";
  links::Greeting client;
  client.self = links::Identity::of_client(uuid(1), "ops");
  EXPECT_EQ(links::judge(client, links::Identity::of_client(uuid(1), "eve"), kSelf, peers()).code,
            Code::denied);
}

// R41: commands that run beside a node show its certificate.
TEST(Judge, ANodesCertificateAdmitsACommandBesideItAndNoOtherClient) {
  const auto judged = [](const links::Identity& says, const links::Identity& proves) {
    links::Greeting greeting;
    greeting.self = says;
    return links::judge(greeting, proves, kSelf, peers()).code;
  };
  const links::Identity peer = from_node(3).self;
  EXPECT_EQ(judged(links::Identity::of_command_at(peer), peer), Code::ok);
  EXPECT_EQ(judged(links::Identity::of_command_at(kSelf), kSelf), Code::ok)
      << "beside this very node";
  EXPECT_EQ(judged(links::Identity::of_client(uuid(1), "ops"), peer), Code::denied);
  EXPECT_EQ(judged(links::Identity::of_command_at(kSelf), peer), Code::denied)
      << "another node's name";
  const links::Identity stranger = from_node(5).self;
  EXPECT_EQ(judged(links::Identity::of_command_at(stranger), stranger), Code::denied) << "no peer";
  const links::Identity client = links::Identity::of_command_at(peer);
  EXPECT_EQ(judged(peer, client), Code::denied) << "a client called node-3 is no node";
}

// R57: a mirror gets the secret of P14.
TEST(Judge, OnlyAMirrorsCertificateMakesAMirrorAndItMakesNothingElse) {
  const auto judged = [](const links::Identity& says, const links::Identity& proves) {
    links::Greeting greeting;
    greeting.self = says;
    return links::judge(greeting, proves, kSelf, peers()).code;
  };
  const links::Identity mirror = links::Identity::of_mirror(uuid(1), "west");
  const links::Identity client = links::Identity::of_client(uuid(1), "west");
  EXPECT_EQ(judged(mirror, mirror), Code::ok);
  EXPECT_EQ(judged(mirror, client), Code::denied);
  EXPECT_EQ(judged(client, mirror), Code::denied);
  EXPECT_EQ(judged(from_node(3).self, mirror), Code::denied);
  EXPECT_EQ(judged(links::Identity::of_command_at(mirror), mirror), Code::denied) << "at a node";
}

TEST(Judge, RefusesOtherClustersNodesAndVersions) {
  links::Greeting greeting = from_node(3);
  greeting.self.cluster = uuid(9);
  EXPECT_EQ(links::judge(greeting, std::nullopt, kSelf, peers()).code, Code::wrong_cluster);
  greeting = from_node(3);
  greeting.expected_node = ReplicaId{1};
  EXPECT_EQ(links::judge(greeting, std::nullopt, kSelf, peers()).code, Code::wrong_cluster);
  greeting = from_node(3);
  greeting.version_min = greeting.version_max = links::kLinkVersion + 1;
  EXPECT_EQ(links::judge(greeting, std::nullopt, kSelf, peers()).code, Code::wrong_version);
  greeting.version_min = links::kLinkVersion;
  EXPECT_EQ(links::judge(greeting, std::nullopt, kSelf, peers()).version, links::kLinkVersion);
}

TEST(Judge, RefusesEveryCallerOfAReleaseBefore020AndNamesBothWays) {
  for (const links::Identity& who : {from_node(3).self, links::Identity::of_client(uuid(1), "ops"),
                                     links::Identity::of_mirror(uuid(1), "west")}) {
    const links::Welcome answer = links::judge({1, 3, who, {}}, who, kSelf, peers());
    EXPECT_EQ(answer.code, Code::wrong_version);
    EXPECT_TRUE(answer.message.contains("through 0.2.0, or with all nodes stopped"))
        << answer.message;
  }
}

TEST(Judge, RefusesANodeOnlyIfOneOfTheTwoCannotReadTheOthersLevel) {
  const auto answer = [](links::Greeting greeting, log::Formats callers, log::Formats own) {
    greeting.formats = callers;
    const auto arrived = links::decode_greeting(as_bytes(encode(greeting)));
    return links::judge(arrived.value(), std::nullopt, kSelf, peers(), 0, own);
  };
  constexpr log::Formats kOf020{0, 0}, kWaiting{2, 3}, kRisen{3, 3};
  EXPECT_EQ(answer(from_node(3), kOf020, kWaiting).code, Code::ok);
  EXPECT_EQ(answer(from_node(3), kWaiting, kRisen).code, Code::ok);
  EXPECT_EQ(answer(from_node(3), {3, 4}, kRisen).code, Code::ok);
  const links::Welcome to_older = answer(from_node(3), kOf020, kRisen);
  EXPECT_EQ(to_older.code, Code::wrong_version);
  EXPECT_TRUE(to_older.message.contains("upgrade node 3")) << to_older.message;
  const links::Welcome to_newer = answer(from_node(3), {4, 4}, kRisen);
  EXPECT_EQ(to_newer.code, Code::wrong_version);
  EXPECT_TRUE(to_newer.message.contains("upgrade node 2")) << to_newer.message;
  links::Greeting client;
  client.self = links::Identity::of_client(uuid(1), "ops");
  EXPECT_EQ(answer(client, kOf020, kRisen).code, Code::ok);
}

}  // namespace
}  // namespace caisson::engine
