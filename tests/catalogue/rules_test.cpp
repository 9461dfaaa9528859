// SPDX-License-Identifier: BSD-3-Clause
// How one version of the catalogue follows from another.
#include "core/catalogue/rules.hpp"

#include <gmock/gmock.h>

#include "tests/catalogue/nodes.hpp"

namespace caisson::catalogue {
namespace {

class CatalogueRules_R52 : public testing::Test {
 protected:
  using Kind = Request::Kind;
  using Right = Request::Right;

  Code take(Request request) {
    request.id = ++requests_;
    const auto next = after_request(known_, request, now_);
    if (!next) return next.error().code;
    known_ = *next;
    ++known_.version;
    return Code::ok;
  }
  void hear(uint64_t node, const LogNews& news) {
    now_[id_of(node)].progress = {known_.version, 0, {news}};
    known_ = after_progress(known_, now_);
  }
  uint64_t create(const std::string& name) {
    EXPECT_EQ(take({.kind = Kind::create_log, .log = name}), Code::ok);
    hear(1, {known_.logs.back().id, true});
    return known_.logs.back().id;
  }

  Catalogue known_ = usual_draft();
  Presences now_{
      {id_of(1), {.record_id = 1}}, {id_of(2), {.record_id = 2}}, {id_of(3), {.record_id = 3}}};
  uint64_t requests_ = 0;
};

TEST_F(CatalogueRules_R52, BadLogsAndThe257thAreRefused) {
  for (const std::string& name : std::vector<std::string>{
           "", "..", "../up", "/a", "A", "a.1", std::string("a\0b", 3), std::string(65, 'a')})
    EXPECT_EQ(take({.kind = Kind::create_log, .log = name}), Code::invalid) << name;
  for (const LogSettings& settings :
       std::vector<LogSettings>{{3 << 20},
                                {4096},
                                {.quorum = Quorums::flexible, .commit_quorum = 4},
                                {.commit_quorum = 2},
                                {.nodes = {0b10010}}})
    EXPECT_EQ(take({.kind = Kind::create_log, .log = "a", .settings = settings}), Code::invalid);
  EXPECT_EQ(take({.kind = Kind::create_log, .log = "main"}), Code::exists);
  EXPECT_EQ(take({.kind = Kind::remove_log, .log = "main"}), Code::invalid);
  for (uint64_t id = 2; id < 256; ++id) known_.logs.push_back({id, std::to_string(id)});
  create("last");
  EXPECT_EQ(take({.kind = Kind::create_log, .log = "more"}), Code::too_large);
}

TEST_F(CatalogueRules_R52, NoIdIsUsedTwice) {
  const uint64_t first = create("a");
  ASSERT_EQ(take({.kind = Kind::remove_log, .log = "a", .forced = true}), Code::ok);
  const Catalogue of_standby = known_;
  const uint64_t second = create("a");
  EXPECT_GT(second, first);
  known_ = after_recovery(of_standby, id_of(1), 7, 0);
  EXPECT_GT(create("b"), second);
}

TEST_F(CatalogueRules_R52, CreationBeginsAgainWithoutAFounderThatStops) {
  now_[id_of(1)].progress.leads = 1;
  ASSERT_EQ(take({.kind = Kind::create_log, .log = "a"}), Code::ok);
  const Log first = *known_.log("a");
  EXPECT_EQ(first.first_leader, id_of(2));
  EXPECT_FALSE(after_recovery(known_, id_of(4), 7, 0).is_deleted(first.id));
  now_.erase(id_of(3));
  hear(1, {});
  EXPECT_TRUE(known_.is_deleted(first.id));
  EXPECT_EQ(known_.log("a")->awaited, just(id_of(3)));
  hear(2, {.log = known_.log("a")->id, .problem = {Code::no_space}});
  EXPECT_EQ(known_.log("a"), nullptr);
  EXPECT_EQ(known_.receipt(requests_)->failure.code, Code::no_space);
  EXPECT_EQ(take({.kind = Kind::create_log, .log = "a", .settings = {.quorum = Quorums::all}}),
            Code::no_quorum);
}

TEST_F(CatalogueRules_R52, OlderLogOfANameIsRestoredByItsId) {
  const uint64_t older = create("a");
  const std::string both = "a." + std::to_string(older);
  EXPECT_EQ(take({.kind = Kind::remove_log, .log = both}), Code::not_found);
  ASSERT_EQ(take({.kind = Kind::remove_log, .log = "a"}), Code::ok);
  create("a");
  EXPECT_EQ(take({.kind = Kind::restore_log, .log = both}), Code::exists);
  ASSERT_EQ(take({.kind = Kind::remove_log, .log = "a"}), Code::ok);
  ASSERT_EQ(take({.kind = Kind::restore_log, .log = both}), Code::ok);
  EXPECT_EQ(known_.log("a")->id, older);
}

TEST_F(CatalogueRules_R52, RemovedLogIsDeletedOnceEveryClockHasCountedADay) {
  const uint64_t id = create("a");
  ASSERT_EQ(take({.kind = Kind::remove_log, .log = "a"}), Code::ok);
  create("a");
  EXPECT_EQ(take({.kind = Kind::restore_log, .log = "a"}), Code::exists);
  for (uint64_t node = 1; node <= 3; ++node) {
    EXPECT_FALSE(known_.is_deleted(id));
    now_[id_of(node)].wall_s = kKeptSeconds;
    hear(node, {});
  }
  EXPECT_TRUE(known_.is_deleted(id));
  EXPECT_EQ(take({.kind = Kind::purge_log, .log = "a"}), Code::not_found);
}

TEST_F(CatalogueRules_R52, RingGrowsOnceAllRunningNodesArePrepared) {
  constexpr uint64_t kLarger = 128 << 20;
  EXPECT_EQ(take({.kind = Kind::resize_log, .log = "main", .settings = {1 << 20}}), Code::invalid);
  ASSERT_EQ(take({.kind = Kind::resize_log, .log = "main", .settings = {kLarger}}), Code::ok);
  hear(2, {.log = 1, .problem = {Code::io}});
  EXPECT_EQ(known_.logs, usual_draft().logs);
  ASSERT_EQ(take({.kind = Kind::resize_log, .log = "main", .settings = {kLarger}}), Code::ok);
  for (uint64_t node = 1; node <= 3; ++node) {
    EXPECT_LT(known_.log("main")->settings.ring_bytes, kLarger);
    hear(node, {1, true});
  }
  EXPECT_EQ(known_.log("main")->settings.ring_bytes, kLarger);
}

TEST_F(CatalogueRules_R52, RingGrowsOnlyWhileItsStandbyRuns) {
  const Request resize{.kind = Kind::resize_log, .log = "main", .settings = {128 << 20}};
  known_.nodes[2].part = Part::standby;
  ASSERT_EQ(take(resize), Code::ok);
  now_.erase(id_of(3));
  EXPECT_EQ(take(resize), Code::held);
  for (uint64_t node = 1; node <= 2; ++node) hear(node, {1, true});
  EXPECT_NE(known_.log("main")->next_ring_bytes, 0U);
}

TEST_F(CatalogueRules_R52, NodeThatCannotSaveCountsAsStoppedAndItsDiskIsNamed) {
  const auto refusal = [&](const Request& request) {
    const auto next = after_request(known_, request, now_);
    return next ? "none" : next.error().message;
  };
  create("gone");
  ASSERT_EQ(take({.kind = Kind::remove_log, .log = "gone"}), Code::ok);
  now_[id_of(3)].record_id = 0;
  known_ = after_progress(known_, now_);
  EXPECT_EQ(known_.node(id_of(3))->record_id, 3U) << "its old record may still be there";
  ASSERT_EQ(take({.kind = Kind::create_log, .log = "a"}), Code::ok);
  EXPECT_EQ(known_.log("a")->awaited, just(id_of(3)));
  EXPECT_THAT(refusal({.kind = Kind::set_part, .node = {.id = id_of(2), .part = Part::spare}}),
              testing::HasSubstr("look after replica 3"));
  const Node third = std::exchange(known_.nodes[2], {.id = id_of(3), .part = Part::standby});
  EXPECT_THAT(refusal({.kind = Kind::resize_log, .log = "main", .settings = {128 << 20}}),
              testing::HasSubstr("first free or mend the disk of replica 3, or remove it"));
  known_.nodes[2] = third;
  now_.erase(id_of(2));
  EXPECT_THAT(refusal({.kind = Kind::restore_log, .log = "gone"}),
              testing::EndsWith(": free or mend the disk of replica 3, and start replica 2"));
}

TEST_F(CatalogueRules_R52, RemovedLogKeepsAndNeedsAMajorityOfItsVoters) {
  const auto dismiss = [&](uint64_t id) {
    return take({.kind = Kind::set_part, .node = {.id = id_of(id), .part = Part::removed}});
  };
  create("a");
  ASSERT_EQ(take({.kind = Kind::remove_log, .log = "a"}), Code::ok);
  ASSERT_EQ(dismiss(3), Code::ok);
  EXPECT_EQ(dismiss(2), Code::held);
  now_ = {{id_of(1), {.record_id = 1}}};
  EXPECT_EQ(take({.kind = Kind::restore_log, .log = "a"}), Code::no_quorum);
  ASSERT_EQ(take({.kind = Kind::purge_log, .log = "a"}), Code::ok);
  EXPECT_EQ(dismiss(2), Code::ok);
}

TEST_F(CatalogueRules_R52, RemovedLogWithAnotherQuorumKeepsAllItsVoters) {
  create("a");
  known_.logs.back().settings.quorum = Quorums::all;
  ASSERT_EQ(take({.kind = Kind::remove_log, .log = "a"}), Code::ok);
  EXPECT_EQ(take({.kind = Kind::set_part, .node = {.id = id_of(3), .part = Part::removed}}),
            Code::held);
}

TEST_F(CatalogueRules_R52, LowerRetentionNeedsConsent) {
  const auto set = [&](const RetentionChange& change) {
    return take({.kind = Kind::set_retention, .log = "main", .retention = change});
  };
  EXPECT_EQ(set({.age_ms = 5000}), Code::held);
  EXPECT_EQ(set({.age_ms = 5000, .accept_loss = true}), Code::ok);
  EXPECT_EQ(set({.age_ms = 4000}), Code::held);
  EXPECT_EQ(set({.bytes = 1 << 20, .age_ms = 0}), Code::held);
  EXPECT_EQ(set({.age_ms = 0}), Code::ok);
}

TEST_F(CatalogueRules_R52, WithdrawalThatLeavesTheRightIsRefusedAndTheLastOneOpensNothing) {
  EXPECT_EQ(take({.kind = Kind::withdraw, .who = "alice", .right = Right::read}), Code::held);
  EXPECT_EQ(take({.kind = Kind::withdraw, .who = "*"}), Code::ok);
  EXPECT_EQ(take({.kind = Kind::withdraw, .who = "alice"}), Code::not_found);
  create("later");
  for (const Log& log : known_.logs)
    EXPECT_EQ(rights_in(known_, log), (LogRights{.operators = {"cli"}}));
}

TEST_F(CatalogueRules_R52, RestrictedLogThatIsCreatedAgainStaysClosed) {
  const auto again = [&] {
    EXPECT_EQ(take({.kind = Kind::remove_log, .log = "a"}), Code::ok);
    EXPECT_EQ(take({.kind = Kind::purge_log, .log = "a"}), Code::ok);
    return known_.log(create("a"))->rights;
  };
  const LogRights open{.operators = {"*"}};
  create("a");
  EXPECT_EQ(again(), open);
  ASSERT_EQ(take({.kind = Kind::withdraw, .log = "a", .who = "*"}), Code::ok);
  ASSERT_EQ(take({.kind = Kind::remove_log, .log = "a"}), Code::ok);
  EXPECT_EQ(known_.log(create("a"))->rights, LogRights{}) << "the old one is still kept";
  ASSERT_EQ(take({.kind = Kind::purge_log, .log = "a"}), Code::ok);
  EXPECT_EQ(again(), LogRights{});
  EXPECT_TRUE(known_.bans().empty());
  ASSERT_EQ(take({.kind = Kind::grant, .who = "*", .right = Right::operate}), Code::ok);
  EXPECT_EQ(again(), open);
}

TEST_F(CatalogueRules_R52, ReplacedAndRemovedNodesAreBannedAndAMajorityStays) {
  const Request replace{
      .kind = Kind::put_node, .node = {.id = id_of(3), .key = "new"}, .forced = true};
  EXPECT_EQ(take(replace), Code::busy);
  now_.erase(id_of(3));
  ASSERT_EQ(take(replace), Code::ok);
  EXPECT_TRUE(config::is_banned(known_.bans(), {"node:3", "old"}));
  EXPECT_FALSE(config::is_banned(known_.bans(), {"node:3", "new"}));
  EXPECT_EQ(take({.kind = Kind::set_part, .node = {id_of(2)}}), Code::no_quorum);
  ASSERT_EQ(take({.kind = Kind::set_part, .node = {.id = id_of(3), .part = Part::removed}}),
            Code::ok);
  EXPECT_TRUE(config::is_banned(known_.bans(), {"node:3", "new"}));
}

TEST_F(CatalogueRules_R52, RecordComesBackWholeOrIsRefused) {
  create("a");
  Record record{id_of(1), 2, known_, 3, 4, known_};
  const std::string whole = encode(record);
  EXPECT_TRUE(decode_record(whole) == record);
  for (size_t at = 0; at < whole.size(); ++at) {
    std::string changed = whole;
    changed[at] ^= 1;
    EXPECT_FALSE(decode_record(changed) || decode_record(whole.substr(0, at))) << at;
  }
  record.catalogue.logs[0].name = "../up";
  EXPECT_EQ(decode_record(encode(record)).error().code, Code::invalid);
  record.catalogue.formats.emplace_back("later");
  EXPECT_EQ(decode_record(encode(record)).error().code, Code::wrong_version);
}

}  // namespace
}  // namespace caisson::catalogue
