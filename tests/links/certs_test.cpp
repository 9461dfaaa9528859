// SPDX-License-Identifier: BSD-3-Clause
// Certificates: identity inside, keys private, nothing overwritten.
#include "core/links/certs.hpp"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include <fstream>

#include "core/links/link_tls.hpp"
#include "tests/links/cluster_fixture.hpp"

namespace caisson::tests {
namespace {

using links::Identity;
using links::KeyPairFiles;

class CertsTest : public LinksTest {
 protected:
  KeyPairFiles files(const std::string& name) {
    return {directory_ / (name + ".pem"), directory_ / (name + ".key")};
  }
  static unsigned mode(const std::filesystem::path& path) {
    struct stat status {};
    EXPECT_EQ(::stat(path.c_str(), &status), 0);
    return status.st_mode & 0777u;
  }
  static std::string text(const std::filesystem::path& path) {
    std::ifstream file(path);
    return {std::istreambuf_iterator<char>(file), {}};
  }
};

TEST_F(CertsTest, AnAuthorityAndWhatItIssuesSayWhoTheyAre) {
  const KeyPairFiles ca = authority(cluster_);
  const auto authority_info = links::inspect_certificate(ca.certificate);
  ASSERT_TRUE(authority_info.has_value()) << authority_info.error().message;
  EXPECT_TRUE(authority_info->authority);
  EXPECT_EQ(authority_info->subject, authority_info->issuer);
  ASSERT_TRUE(links::issue_certificate(ca, Identity::of_node(cluster_, two_), files("node"),
                                       {std::chrono::hours(-1), std::chrono::hours(24 * 30)}));
  const auto node = links::inspect_certificate(files("node").certificate);
  ASSERT_TRUE(node.has_value()) << node.error().message;
  EXPECT_FALSE(node->authority);
  EXPECT_EQ(node->issuer, authority_info->subject);
  EXPECT_EQ(node->uris, std::vector<std::string>{to_uri(Identity::of_node(cluster_, two_))});
  EXPECT_EQ(node->not_after - node->not_before, std::chrono::hours(24 * 30 + 1));
  ASSERT_TRUE(links::issue_certificate(ca, Identity::of_client(cluster_, "ops"), files("client")));
  const auto client = links::inspect_certificate(files("client").certificate);
  ASSERT_TRUE(client.has_value());
  EXPECT_EQ(client->uris, std::vector<std::string>{to_uri(Identity::of_client(cluster_, "ops"))});
  EXPECT_NE(client->serial, node->serial);
}

TEST_F(CertsTest, KeysArePrivateWhateverTheUmask) {
  const mode_t before = ::umask(0);
  const KeyPairFiles ca = authority(cluster_);
  ::umask(0777);
  ASSERT_TRUE(links::issue_certificate(ca, Identity::of_node(cluster_, two_), files("node")));
  ::umask(before);
  EXPECT_EQ(mode(ca.key), 0600u);
  EXPECT_EQ(mode(ca.certificate), 0644u);
  EXPECT_EQ(mode(files("node").key), 0600u);
  EXPECT_EQ(mode(files("node").certificate), 0644u);
}

TEST_F(CertsTest, NothingIsEverOverwritten) {
  const KeyPairFiles ca = authority(cluster_);
  const std::string certificate = text(ca.certificate);
  const std::string key = text(ca.key);
  const auto again = links::make_authority(cluster_, ca);
  ASSERT_FALSE(again.has_value());
  EXPECT_EQ(again.error().code, Code::exists);
  EXPECT_NE(again.error().message.find(ca.certificate.string()), std::string::npos);
  EXPECT_EQ(text(ca.certificate), certificate);
  EXPECT_EQ(text(ca.key), key);
  // One of the two is enough, and the other one is not made.
  std::ofstream(files("node").key) << "precious";
  const auto issued =
      links::issue_certificate(ca, Identity::of_node(cluster_, two_), files("node"));
  ASSERT_FALSE(issued.has_value());
  EXPECT_EQ(issued.error().code, Code::exists);
  EXPECT_EQ(text(files("node").key), "precious");
  EXPECT_FALSE(std::filesystem::exists(files("node").certificate));
}

TEST_F(CertsTest, AnAuthorityIssuesForItsOwnClusterOnly) {
  const auto issued = links::issue_certificate(
      authority(cluster_), Identity::of_node(other_cluster_, two_), files("node"));
  ASSERT_FALSE(issued.has_value());
  EXPECT_EQ(issued.error().code, Code::wrong_cluster) << issued.error().message;
  EXPECT_FALSE(std::filesystem::exists(files("node").key));
}

TEST_F(CertsTest, ANodesCertificateIssuesNothing) {
  ASSERT_TRUE(links::issue_certificate(authority(cluster_), Identity::of_node(cluster_, two_),
                                       files("node")));
  const auto issued =
      links::issue_certificate(files("node"), Identity::of_node(cluster_, three_), files("forged"));
  ASSERT_FALSE(issued.has_value());
  EXPECT_EQ(issued.error().code, Code::invalid) << issued.error().message;
}

TEST_F(CertsTest, BadIdentitiesAndValiditiesAreInvalid) {
  const KeyPairFiles ca = authority(cluster_);
  for (const Identity& identity :
       {Identity::of_node(cluster_, ReplicaId{0}), Identity::of_node(cluster_, ReplicaId{64}),
        Identity::of_client(cluster_, ""), Identity::of_client(cluster_, "a/b"),
        Identity::of_client(cluster_, "x,URI:caisson://y")}) {
    const auto issued = links::issue_certificate(ca, identity, files("bad"));
    ASSERT_FALSE(issued.has_value()) << to_uri(identity);
    EXPECT_EQ(issued.error().code, Code::invalid);
  }
  const auto backwards =
      links::issue_certificate(ca, Identity::of_node(cluster_, two_), files("bad"),
                               {std::chrono::hours(2), std::chrono::hours(1)});
  ASSERT_FALSE(backwards.has_value());
  EXPECT_EQ(backwards.error().code, Code::invalid);
}

// RFC 5280 allows common names of 64 characters, and "client " stands before a client's.
TEST_F(CertsTest, AClientsNameMayHave64Characters) {
  const KeyPairFiles ca = authority(cluster_);
  for (const size_t length : {57u, 58u, 64u}) {
    const Identity identity = Identity::of_client(cluster_, std::string(length, 'x'));
    const KeyPairFiles pair = files("client-" + std::to_string(length));
    const auto issued = links::issue_certificate(ca, identity, pair);
    ASSERT_TRUE(issued.has_value()) << length << ": " << issued.error().message;
    const auto info = links::inspect_certificate(pair.certificate);
    ASSERT_TRUE(info.has_value());
    EXPECT_EQ(info->uris, std::vector<std::string>{to_uri(identity)});
  }
}

TEST_F(CertsTest, ARenewedCertificateHasTheSameKeyAndIdentityAndANewTerm) {
  const KeyPairFiles ca = authority(cluster_);
  const Identity identity = Identity::of_node(cluster_, two_);
  ASSERT_TRUE(links::issue_certificate(ca, identity, files("node"),
                                       {std::chrono::hours(-48), std::chrono::hours(-24)}));
  const std::string key = text(files("node").key);
  const auto before = links::inspect_certificate(files("node").certificate);
  const auto renewed = links::renew_certificate(ca, files("node").certificate);
  ASSERT_TRUE(renewed.has_value()) << renewed.error().message;
  const auto after = links::inspect_certificate(files("node").certificate);
  ASSERT_TRUE(before.has_value() && after.has_value());
  EXPECT_EQ(after->uris, before->uris);
  EXPECT_EQ(after->subject, before->subject);
  EXPECT_NE(after->serial, before->serial);
  EXPECT_GT(after->not_after, std::chrono::system_clock::now() + std::chrono::hours(24 * 300));
  EXPECT_EQ(text(files("node").key), key);
  EXPECT_EQ(mode(files("node").certificate), 0644u);
  TlsOptions tls;
  tls.ca_file = ca.certificate;
  tls.certificate_file = files("node").certificate;
  tls.key_file = files("node").key;
  const auto context = links::make_tls_context(tls);
  ASSERT_TRUE(context.has_value()) << context.error().message;
  EXPECT_TRUE(links::check_acceptable(tls, **context).has_value());
}

// Nodes get the renewed authority one after the other, and each has to accept the others meanwhile.
TEST_F(CertsTest, CertificateStaysGoodWhenItsAuthorityIsRenewed) {
  const KeyPairFiles ca = authority(cluster_);
  ASSERT_TRUE(links::issue_certificate(ca, Identity::of_node(cluster_, two_), files("before")));
  const std::filesystem::path old = directory_ / "old.pem";
  std::filesystem::copy_file(ca.certificate, old);
  const auto renewed = links::renew_authority(cluster_, ca);
  ASSERT_TRUE(renewed.has_value()) << renewed.error().message;
  EXPECT_NE(text(old), text(ca.certificate));
  ASSERT_TRUE(links::issue_certificate(ca, Identity::of_node(cluster_, two_), files("after")));
  for (const char* node : {"before", "after"}) {
    for (const auto& trusted : {old, ca.certificate}) {
      TlsOptions tls;
      tls.ca_file = trusted;
      tls.certificate_file = files(node).certificate;
      tls.key_file = files(node).key;
      const auto context = links::make_tls_context(tls);
      ASSERT_TRUE(context.has_value()) << context.error().message;
      const auto accepted = links::check_acceptable(tls, **context);
      EXPECT_TRUE(accepted.has_value()) << node << ", " << trusted << accepted.error().message;
    }
  }
}

TEST_F(CertsTest, OnlyWhatTheAuthoritySignedIsRenewedAndNothingElseIsDropped) {
  const KeyPairFiles ca = authority(cluster_);
  const Identity identity = Identity::of_node(cluster_, two_);
  ASSERT_TRUE(links::issue_certificate(ca, identity, files("node")));
  const KeyPairFiles another = authority(cluster_, "another");
  const auto foreign = links::renew_certificate(another, files("node").certificate);
  ASSERT_FALSE(foreign.has_value());
  EXPECT_EQ(foreign.error().code, Code::wrong_cluster) << foreign.error().message;
  const auto itself = links::renew_certificate(ca, ca.certificate);
  ASSERT_FALSE(itself.has_value());
  EXPECT_EQ(itself.error().code, Code::invalid) << itself.error().message;
  // Certificate and key in one file: legal, and the key must survive.
  const std::string both = text(files("node").certificate) + text(files("node").key);
  std::ofstream(files("node").certificate) << both;
  const auto bundle = links::renew_certificate(ca, files("node").certificate);
  ASSERT_FALSE(bundle.has_value());
  EXPECT_EQ(bundle.error().code, Code::invalid) << bundle.error().message;
  EXPECT_EQ(text(files("node").certificate), both);
}

TEST_F(CertsTest, MissingAndBrokenFilesAreNamed) {
  const auto missing = links::inspect_certificate(directory_ / "none.pem");
  ASSERT_FALSE(missing.has_value());
  EXPECT_EQ(missing.error().code, Code::not_found) << missing.error().message;
  std::ofstream(directory_ / "broken.pem") << "-----BEGIN CERTIFICATE-----\nAAAA\n";
  const auto broken = links::inspect_certificate(directory_ / "broken.pem");
  ASSERT_FALSE(broken.has_value());
  EXPECT_EQ(broken.error().code, Code::invalid) << broken.error().message;
  const auto nowhere =
      links::make_authority(cluster_, {directory_ / "no/ca.pem", directory_ / "no/ca.key"});
  ASSERT_FALSE(nowhere.has_value());
  EXPECT_EQ(nowhere.error().code, Code::not_found) << nowhere.error().message;
  EXPECT_FALSE(links::inspect_certificate(directory_ / ".").has_value());
}

}  // namespace
}  // namespace caisson::tests
