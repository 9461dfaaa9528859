// SPDX-License-Identifier: BSD-3-Clause
// R46: a running node takes new certificate files, and says in time that the old ones end.
#include "core/links/certificate_keeper.hpp"

#include <gmock/gmock.h>

#include <filesystem>

#include "tests/links/cluster_fixture.hpp"

namespace caisson::tests {
namespace {

using links::Identity;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
namespace fs = std::filesystem;

class CertificateKeeper_R46 : public LinksTest {
 protected:
  void open(const links::Validity& validity = {}) {
    options_ = node_options(one_, {two_});
    options_.tls = tls(Identity::of_node(cluster_, one_), validity);
    node_ = start(options_, told_);
    ASSERT_NE(node_, nullptr);
    keeper_.emplace(options_.tls, [this](bool warning, const std::string& text) {
      (warning ? warnings_ : news_).push_back(text);
    });
  }
  void look(std::chrono::hours later = {}) {
    keeper_->look(*node_, std::chrono::system_clock::now() + later);
  }
  void exchange(const TlsOptions& fresh) const {
    fs::rename(fresh.certificate_file, options_.tls.certificate_file);
    fs::rename(fresh.key_file, options_.tls.key_file);
  }

  NodeRecorder told_;
  links::LinksOptions options_;
  std::unique_ptr<links::Links> node_;
  std::optional<links::CertificateKeeper> keeper_;
  std::vector<std::string> warnings_;
  std::vector<std::string> news_;
};

TEST_F(CertificateKeeper_R46, NewFilesAreTakenAndUnchangedOnesAreNotReadAgain) {
  open();
  look();
  EXPECT_THAT(news_, IsEmpty());
  exchange(tls(Identity::of_node(cluster_, one_),
               {std::chrono::hours(-1), std::chrono::hours(24 * 1000)}));
  look();
  EXPECT_THAT(news_, ElementsAre(HasSubstr("new certificate files are in force")));
  EXPECT_GT(node_->certificate_ends()->own,
            std::chrono::system_clock::now() + std::chrono::hours(24 * 999));
  look();
  EXPECT_EQ(news_.size(), 1u);
  EXPECT_THAT(warnings_, IsEmpty());
}

TEST_F(CertificateKeeper_R46, HalfAnExchangeIsNoFault) {
  open();
  const TlsOptions fresh = tls(Identity::of_node(cluster_, one_));
  fs::rename(fresh.certificate_file, options_.tls.certificate_file);
  look();
  EXPECT_THAT(warnings_, IsEmpty()) << "the key may follow in a moment";
  fs::rename(fresh.key_file, options_.tls.key_file);
  look();
  EXPECT_THAT(warnings_, IsEmpty());
  EXPECT_EQ(news_.size(), 1u);
}

// Links that are made meanwhile must not be refused.
TEST_F(CertificateKeeper_R46, FilesOfNoUseAreReportedOnceAndTheOldOnesStayInForce) {
  open();
  const auto ends = node_->certificate_ends();
  exchange(
      tls(Identity::of_node(cluster_, one_), {std::chrono::hours(-48), std::chrono::hours(-24)}));
  for (int i = 0; i < 4; ++i) look();
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr("the old ones stay in force")));
  EXPECT_EQ(node_->certificate_ends()->own, ends->own);
  EXPECT_THAT(keeper_->status(*node_)->unusable, HasSubstr(options_.tls.certificate_file));
  NodeRecorder other_told;
  auto other = start(node_options(two_, {one_}), other_told);
  connect_both(*node_, one_, *other, two_);
  EXPECT_TRUE(told_.wait_link(two_, true)) << told_.problems_text();
  EXPECT_TRUE(other_told.wait_link(one_, true)) << other_told.problems_text();
  exchange(tls(Identity::of_node(cluster_, one_)));
  look();
  EXPECT_EQ(news_.size(), 1u) << "a good one is taken after all";
  EXPECT_EQ(keeper_->status(*node_)->unusable, "");
}

TEST_F(CertificateKeeper_R46, TheEndIsAnnounced30DaysAheadOnceADay) {
  open({std::chrono::hours(-1), std::chrono::hours(24 * 100)});
  const auto day = [](int n) { return std::chrono::hours(24 * n - 12); };
  look(day(69));
  EXPECT_THAT(warnings_, IsEmpty());
  look(day(71));
  look(day(71));
  ASSERT_THAT(warnings_, ElementsAre(HasSubstr("ends in 29 days, on ")));
  EXPECT_THAT(warnings_[0], HasSubstr(options_.tls.certificate_file));
  look(day(72));
  EXPECT_EQ(warnings_.size(), 2u);
  look(day(102));
  EXPECT_THAT(warnings_.back(), HasSubstr("has ended, on "));
  exchange(tls(Identity::of_node(cluster_, one_)));
  look();
  EXPECT_EQ(warnings_.size(), 3u);
}

}  // namespace
}  // namespace caisson::tests
